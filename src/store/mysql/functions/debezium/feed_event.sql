-- Writes an event to the Debezium feed, producing the same record as the relay would, and sets
-- p_written to true. If the event is too large or can't be encoded in SQL, nothing is written. If
-- p_source is null, the payload is sent without a CloudEvents envelope.
CREATE PROCEDURE outbox.feed_event(
  p_id CHAR(36),
  p_topic VARCHAR(255),
  p_source VARCHAR(256),
  p_max_bytes INT,
  OUT p_written BOOLEAN
)
MODIFIES SQL DATA
BEGIN
  DECLARE c_max_payload_bytes INT DEFAULT 48000;
  -- Allows for the event ID, the record header names and Kafka framing.
  DECLARE c_overhead_bytes INT DEFAULT 300;
  DECLARE c_traceparent VARCHAR(20) DEFAULT ',"traceparent":"';

  DECLARE v_content_type VARCHAR(255) DEFAULT 'application/json';
  DECLARE v_type, v_key, v_subject VARCHAR(255);
  DECLARE v_version INT;
  DECLARE v_time VARCHAR(26);
  DECLARE v_attributes, v_traceparent TEXT;
  DECLARE v_value LONGTEXT;

  SELECT
    event.event_type,
    event.event_version,
    event.ordering_key,
    COALESCE(NULLIF(event.aggregate_id, ''), event.ordering_key),
    CAST(event.created_at AS CHAR),
    IF(event.headers IS NULL, '', header_attributes(event.headers)),
    IF(OCTET_LENGTH(event.payload) <= c_max_payload_bytes, event.payload, NULL)
  INTO v_type, v_version, v_key, v_subject, v_time, v_attributes, v_value
  FROM events event
  WHERE event.id = p_id;

  -- Without a strict sql_mode, created_at can have a zero month or day. Leave such events to the
  -- relay.
  SET p_written = v_value IS NOT NULL AND v_attributes IS NOT NULL AND v_time >= '1970' AND v_time NOT LIKE '%-00%';

  IF LOCATE(c_traceparent, v_attributes) > 0 THEN
    SET v_traceparent = NULLIF(SUBSTRING_INDEX(SUBSTRING_INDEX(v_attributes, c_traceparent, -1), '"', 1), '');
  END IF;

  IF p_source IS NOT NULL THEN
    SET v_content_type = 'application/cloudevents+json; charset=UTF-8';
    -- CONCAT_WS() skips null arguments, which omits the fields that have no value.
    SET v_value = CONCAT_WS(
      '',
      CONCAT('{"specversion":"1.0","id":', JSON_QUOTE(p_id)),
      CONCAT(',"source":', JSON_QUOTE(p_source)),
      CONCAT(',"type":', JSON_QUOTE(v_type)),
      CONCAT(',"time":"', REPLACE(v_time, ' ', 'T'), 'Z"'),
      CONCAT(',"subject":', JSON_QUOTE(v_subject)),
      ',"datacontenttype":"application/json"',
      CONCAT(',"partitionkey":', JSON_QUOTE(v_key)),
      CONCAT(',"eventversion":', v_version),
      v_attributes,
      CONCAT(',"data":', v_value, '}')
    );
  END IF;

  SET p_written = p_written
    AND c_overhead_bytes + OCTET_LENGTH(CONCAT_WS('', v_value, v_key, v_type, v_traceparent)) <= p_max_bytes;

  IF p_written THEN
    CALL write_feed(p_topic, v_key, v_value, v_content_type, p_id, v_type, v_traceparent);
  END IF;
END
