-- Writes one shaped Kafka record to the binary log. For shaped records and the fields in p_record,
-- see hand_over_records.sql. The check_feed_topic trigger checks the topic and the shape's format.
CREATE PROCEDURE outbox.write_shaped_feed(p_topic VARCHAR(255), p_record JSON)
MODIFIES SQL DATA
BEGIN
  DECLARE v_id CHAR(36) DEFAULT UUID();

  INSERT INTO debezium_feed (
    id, route, record_key, record_value, record_bytes, content_type, event_id, event_type, traceparent,
    header_1, header_2, header_3, header_4, header_5, header_6, header_7, header_8
  )
  VALUES (
    v_id,
    CONCAT(p_topic, '/', JSON_UNQUOTE(JSON_EXTRACT(p_record, '$.shape'))),
    JSON_UNQUOTE(JSON_EXTRACT(p_record, '$.key')),
    '',
    FROM_BASE64(JSON_UNQUOTE(JSON_EXTRACT(p_record, '$.base64'))),
    JSON_UNQUOTE(JSON_EXTRACT(p_record, '$.contentType')),
    JSON_UNQUOTE(JSON_EXTRACT(p_record, '$.eventId')),
    JSON_UNQUOTE(JSON_EXTRACT(p_record, '$.eventType')),
    JSON_UNQUOTE(JSON_EXTRACT(p_record, '$.traceparent')),
    JSON_UNQUOTE(JSON_EXTRACT(p_record, '$.headers."1"')),
    JSON_UNQUOTE(JSON_EXTRACT(p_record, '$.headers."2"')),
    JSON_UNQUOTE(JSON_EXTRACT(p_record, '$.headers."3"')),
    JSON_UNQUOTE(JSON_EXTRACT(p_record, '$.headers."4"')),
    JSON_UNQUOTE(JSON_EXTRACT(p_record, '$.headers."5"')),
    JSON_UNQUOTE(JSON_EXTRACT(p_record, '$.headers."6"')),
    JSON_UNQUOTE(JSON_EXTRACT(p_record, '$.headers."7"')),
    JSON_UNQUOTE(JSON_EXTRACT(p_record, '$.headers."8"'))
  );

  DELETE feed
  FROM debezium_feed feed FORCE INDEX (PRIMARY) -- A scan would lock other writers' rows.
  WHERE feed.id = v_id;
END
