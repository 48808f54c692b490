-- Records the events that each named consumer has handled. Each row is written in the same
-- transaction as the handler's changes. The original inbox table keeps its primary key and
-- continues to serve one unnamed consumer.
--
-- Don't add a CHECK constraint. INSERT IGNORE reports a violation as zero affected rows, which the
-- consumer would interpret as already handled.
--
-- Don't add another unique index. A duplicate in a secondary index locks a gap, whereas a duplicate
-- primary key locks only its row.
CREATE TABLE outbox.inbox_events (
  consumer   VARCHAR(255) NOT NULL,
  event_id   VARCHAR(255) NOT NULL,
  -- Set only for a replay that should be handled even if the event was handled before.
  replay_id  VARCHAR(255) NOT NULL DEFAULT '',
  -- Identifies the call so that an INSERT retried after a lost response can recognize its own row.
  call_id    CHAR(36)     NOT NULL DEFAULT '',
  handled_at DATETIME(3)  NOT NULL DEFAULT (UTC_TIMESTAMP(3)),
  PRIMARY KEY (consumer, event_id, replay_id),
  KEY inbox_events_handled_at (consumer, handled_at)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin
//

-- The queue that delivered the event, if known. It's used to detect two consumers sharing the
-- unnamed inbox. The column is invisible so that an INSERT without a column list keeps working.
ALTER TABLE outbox.inbox ADD COLUMN queue_arn VARCHAR(255) COLLATE utf8mb4_0900_as_cs INVISIBLE, ALGORITHM=INSTANT
//

-- Pruning uses this index to find the oldest rows.
ALTER TABLE outbox.inbox ADD KEY inbox_handled_at (handled_at), LOCK=NONE
