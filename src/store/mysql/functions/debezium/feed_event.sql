-- Writes an event to the feed as the same record that the relay would write, and sets p_written. It writes nothing if the event
-- is too large or too unusual to be encoded here. p_source is null if the payload is sent alone.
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
  -- This covers the event's id, the names of the record's headers, and Kafka's framing.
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

  -- Without a strict sql_mode, a date can have zero parts.
  SET p_written = v_value IS NOT NULL AND v_attributes IS NOT NULL AND v_time >= '1970' AND v_time NOT LIKE '%-00%';

  IF LOCATE(c_traceparent, v_attributes) > 0 THEN
    SET v_traceparent = NULLIF(SUBSTRING_INDEX(SUBSTRING_INDEX(v_attributes, c_traceparent, -1), '"', 1), '');
  END IF;

  IF p_source IS NOT NULL THEN
    SET v_content_type = 'application/cloudevents+json; charset=UTF-8';
    -- CONCAT_WS leaves out a member whose value is null.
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
