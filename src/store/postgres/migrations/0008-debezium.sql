-- Adds support for Debezium destinations. Both tables remain empty unless one is configured.

-- Debezium reads this table's inserts from the WAL. Each row is deleted by the transaction that
-- inserted it. Vacuum must not truncate the table. Truncation takes an exclusive lock, which would
-- block writers.
CREATE TABLE debezium_feed (
  id           bigint NOT NULL GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  -- The topic, followed by '/traced' if the record has a traceparent. The suffix is required
  -- because Kafka Connect can use only the topic to decide whether to omit a header. Shaped records
  -- use a different suffix (see write_shaped_feed.sql).
  route        text   NOT NULL,
  record_key   text,
  record_value text   NOT NULL,
  content_type text,
  event_id     text,
  event_type   text,
  traceparent  text
) WITH (
  vacuum_truncate = off,
  autovacuum_vacuum_scale_factor = 0,
  autovacuum_vacuum_threshold = 5000,
  autovacuum_vacuum_cost_delay = 0
);

-- The settings for the hand_over trigger. A deployment creates the trigger for a specific
-- generation, and the trigger uses only that generation's rows.
CREATE TABLE debezium_destinations (
  generation text    COLLATE "C" NOT NULL,
  name       text    COLLATE "C" NOT NULL,
  topic      text    NOT NULL,
  -- The CloudEvents source, or null to send the payload without an envelope.
  source     text,
  max_bytes  integer NOT NULL,
  PRIMARY KEY (generation, name)
);
