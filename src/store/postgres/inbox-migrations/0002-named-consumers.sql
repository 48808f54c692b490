-- Records the events that each named consumer has handled. Each row is written in the same
-- transaction as the handler's changes. The original inbox table keeps its primary key and
-- continues to serve one unnamed consumer.
CREATE TABLE inbox_events (
  consumer   text        NOT NULL,
  event_id   text        NOT NULL,
  -- Set only for a replay that should be handled even if the event was handled before.
  replay_id  text        NOT NULL DEFAULT '',
  handled_at timestamptz NOT NULL DEFAULT now(),
  PRIMARY KEY (consumer, event_id, replay_id)
);

-- The queue that delivered the event, if known. It's used to detect two consumers sharing the
-- unnamed inbox.
ALTER TABLE inbox ADD COLUMN queue_arn text;

-- Pruning uses these indexes to find the oldest rows.
CREATE INDEX inbox_events_handled_at ON inbox_events (consumer, handled_at);
CREATE INDEX CONCURRENTLY inbox_handled_at ON inbox (handled_at);
