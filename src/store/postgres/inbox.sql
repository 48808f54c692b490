-- Records the events that an unnamed consumer has handled. This table is in the consumer's
-- database, and each row is written in the same transaction as the handler's changes.
CREATE TABLE IF NOT EXISTS inbox (
  event_id   text        NOT NULL,
  -- Set only for a replay that should be handled even if the event was handled before.
  replay_id  text        NOT NULL DEFAULT '',
  handled_at timestamptz NOT NULL DEFAULT now(),
  PRIMARY KEY (event_id, replay_id)
);
