-- The latest failure of each event at each named consumer. The inbox alone decides whether a
-- failure is still open.
CREATE TABLE consumer_failures (
  event_id   uuid        NOT NULL,
  consumer   text        NOT NULL,
  replay_id  text        NOT NULL,
  attempts   integer     NOT NULL,
  first_at   timestamptz NOT NULL,
  last_at    timestamptz NOT NULL,
  gave_up    boolean     NOT NULL,
  error_code text        NOT NULL,
  location   text,
  message    text,
  queue_arn  text,
  PRIMARY KEY (event_id, consumer, replay_id)
) WITH (fillfactor = 70);

-- Omit last_at so that recording another attempt doesn't change an index.
CREATE INDEX consumer_failures_consumer ON consumer_failures (consumer, first_at, event_id);
