-- Records the events that an unnamed consumer has handled. This table is in the consumer's
-- database, and each row is written in the same transaction as the handler's changes.
CREATE TABLE IF NOT EXISTS outbox.inbox (
  event_id   VARCHAR(255) NOT NULL,
  -- Set only for a replay that should be handled even if the event was handled before.
  replay_id  VARCHAR(255) NOT NULL DEFAULT '',
  -- Identifies the call so that an INSERT retried after a lost response can recognize its own row.
  call_id    CHAR(36)     NOT NULL,
  handled_at DATETIME(3)  NOT NULL DEFAULT (UTC_TIMESTAMP(3)),
  PRIMARY KEY (event_id, replay_id)
) CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin
