-- Adds support for Debezium destinations. Both tables remain empty unless one is configured.

-- Debezium reads this table's inserts from the binary log. Each row is deleted by the transaction
-- that inserted it.
CREATE TABLE IF NOT EXISTS outbox.debezium_feed (
  -- Use a UUID because AUTO_INCREMENT can make writers wait for each other, depending on
  -- innodb_autoinc_lock_mode.
  id           CHAR(36)     NOT NULL PRIMARY KEY,
  -- The topic, followed by '/traced' if the record has a traceparent. The suffix is required
  -- because Kafka Connect can use only the topic to decide whether to omit a header. Shaped records
  -- use a different suffix (see write_shaped_feed.sql).
  route        VARCHAR(300) NOT NULL,
  record_key   VARCHAR(255),
  record_value LONGTEXT     NOT NULL,
  content_type VARCHAR(255),
  event_id     CHAR(36),
  event_type   VARCHAR(255),
  traceparent  TEXT
)
//
-- The settings for the hand_over trigger. A deployment creates the trigger for a specific
-- generation, and the trigger uses only that generation's rows.
CREATE TABLE IF NOT EXISTS outbox.debezium_destinations (
  generation VARCHAR(64)  NOT NULL,
  name       VARCHAR(255) NOT NULL,
  topic      VARCHAR(255) NOT NULL,
  -- The CloudEvents source, or null to send the payload without an envelope.
  source     VARCHAR(256),
  max_bytes  INT          NOT NULL,
  PRIMARY KEY (generation, name)
)
//
-- When the hand_over trigger last left an event with this key queued for the relay. See
-- check_key_idle.sql.
ALTER TABLE outbox.writer_locks ADD COLUMN queued_at DATETIME(6), ALGORITHM=INSTANT
