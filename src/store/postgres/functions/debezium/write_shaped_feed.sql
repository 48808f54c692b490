-- Writes one shaped Kafka record to the WAL. For the fields in p_record, see hand_over_records.sql.
CREATE OR REPLACE FUNCTION write_shaped_feed(p_topic text, p_record json)
RETURNS void
LANGUAGE plpgsql
SET search_path FROM CURRENT
-- Make the DELETE look up its row by ctid, even though the statistics show an empty table.
SET enable_seqscan = off
SET enable_tidscan = on
AS $$
DECLARE
  v_shape   text := p_record ->> 'shape';
  v_headers json := p_record -> 'headers';
  v_row     tid;
BEGIN
  -- Validate the shape because it becomes part of the route column, which the connector uses as a
  -- topic name. An invalid topic name would stop the connector.
  IF (v_shape ~ '^[0-9a-f]{8}-[01]{12}$') IS NOT TRUE THEN
    RAISE invalid_parameter_value USING MESSAGE = 'a record for Debezium has an invalid shape';
  END IF;

  INSERT INTO debezium_feed (
    route, record_key, record_value, record_bytes, content_type, event_id, event_type, traceparent,
    header_1, header_2, header_3, header_4, header_5, header_6, header_7, header_8
  )
  VALUES (
    p_topic || '/' || v_shape,
    p_record ->> 'key',
    '',
    decode(p_record ->> 'base64', 'base64'),
    p_record ->> 'contentType',
    p_record ->> 'eventId',
    p_record ->> 'eventType',
    p_record ->> 'traceparent',
    v_headers ->> '1',
    v_headers ->> '2',
    v_headers ->> '3',
    v_headers ->> '4',
    v_headers ->> '5',
    v_headers ->> '6',
    v_headers ->> '7',
    v_headers ->> '8'
  )
  RETURNING ctid INTO v_row;

  DELETE FROM debezium_feed
  WHERE ctid = v_row;
END $$;
