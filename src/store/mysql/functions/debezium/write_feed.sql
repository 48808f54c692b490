-- Writes one Kafka record to the binary log by inserting a row and immediately deleting it.
-- Debezium reads the record after the commit.
CREATE PROCEDURE outbox.write_feed(
  p_topic VARCHAR(255),
  p_key VARCHAR(255),
  p_value LONGTEXT,
  p_content_type VARCHAR(255),
  p_event_id CHAR(36),
  p_event_type VARCHAR(255),
  p_traceparent TEXT
)
MODIFIES SQL DATA
BEGIN
  DECLARE v_id CHAR(36) DEFAULT UUID();
  DECLARE v_route VARCHAR(300) DEFAULT CONCAT(p_topic, IF(p_traceparent IS NULL, '', '/traced'));

  INSERT INTO debezium_feed (id, route, record_key, record_value, content_type, event_id, event_type, traceparent)
  VALUES (v_id, v_route, p_key, p_value, p_content_type, p_event_id, p_event_type, p_traceparent);

  DELETE feed
  -- Force the index because a scan would lock other writers' rows.
  FROM debezium_feed feed FORCE INDEX (PRIMARY)
  WHERE feed.id = v_id;
END
