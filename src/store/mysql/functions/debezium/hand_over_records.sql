-- Hands the relay's records over to Debezium atomically and in order.
--
-- p_records is a JSON array of {"key", "value", "contentType", "eventId", "eventType",
-- "traceparent"}. Null fields must be omitted. A shaped record (see
-- src/destinations/debezium/shape.ts) has these fields instead of "value":
--   shape     Tells the connector which headers the record has. It's appended to the topic.
--   base64    The encoded value. Omitted for a tombstone.
--   headers   The values of the mapped headers, under the keys "1" to "8".
CREATE FUNCTION outbox.hand_over_records(p_topic VARCHAR(255), p_records LONGTEXT)
RETURNS BOOLEAN
MODIFIES SQL DATA
BEGIN
  DECLARE v_records JSON DEFAULT p_records;
  DECLARE v_record JSON;
  DECLARE v_index INT DEFAULT 0;

  IF NOT logs_full_rows() THEN
    SIGNAL SQLSTATE '45000'
    SET MESSAGE_TEXT = 'Debezium needs the binary log, with binlog_format ROW and binlog_row_image FULL';
  END IF;

  WHILE v_index < JSON_LENGTH(v_records) DO
    SET v_record = JSON_EXTRACT(v_records, CONCAT('$[', v_index, ']'));
    IF JSON_CONTAINS_PATH(v_record, 'one', '$.shape') THEN
      CALL write_shaped_feed(p_topic, v_record);
    ELSE
      CALL write_feed(
        p_topic,
        JSON_UNQUOTE(JSON_EXTRACT(v_record, '$.key')),
        JSON_UNQUOTE(JSON_EXTRACT(v_record, '$.value')),
        JSON_UNQUOTE(JSON_EXTRACT(v_record, '$.contentType')),
        JSON_UNQUOTE(JSON_EXTRACT(v_record, '$.eventId')),
        JSON_UNQUOTE(JSON_EXTRACT(v_record, '$.eventType')),
        JSON_UNQUOTE(JSON_EXTRACT(v_record, '$.traceparent'))
      );
    END IF;
    SET v_index = v_index + 1;
  END WHILE;

  RETURN TRUE;
END
//
GRANT EXECUTE ON FUNCTION outbox.hand_over_records TO outbox_relay
