-- Writes an event to the Debezium feed, producing the same record as the relay would, and returns
-- true. If the event is too large or can't be encoded in SQL, it returns false without writing
-- anything.
--
-- p_event is a row from events, and p_settings is a row from debezium_destinations.
CREATE OR REPLACE FUNCTION feed_event(p_event record, p_settings record)
RETURNS boolean
LANGUAGE plpgsql
SET search_path FROM CURRENT
AS $$
DECLARE
  c_max_payload_bytes CONSTANT integer := 48000;
  -- Allows for the event ID, the record header names and Kafka framing.
  c_overhead_bytes    CONSTANT integer := 300;
  v_attributes        text := CASE WHEN p_event.headers IS NULL THEN '' ELSE header_attributes(p_event.headers) END;
  v_traceparent       text := NULLIF(split_part(split_part(v_attributes, ',"traceparent":"', 2), '"', 1), '');
  v_content_type      text := 'application/json';
  v_value             text;
  v_time              timestamp(3);
BEGIN
  IF octet_length(p_event.payload) > c_max_payload_bytes
    OR v_attributes IS NULL
    OR p_event.created_at NOT BETWEEN '2000-01-01 UTC' AND '9999-01-01 UTC'
  THEN
    RETURN false;
  END IF;

  v_value := p_event.payload;
  IF p_settings.source IS NOT NULL THEN
    v_content_type := 'application/cloudevents+json; charset=UTF-8';
    v_time := p_event.created_at AT TIME ZONE 'UTC';
    -- concat() skips null arguments, which omits the fields that have no value.
    v_value := concat(
      '{"specversion":"1.0","id":' || to_json(p_event.id),
      ',"source":' || to_json(p_settings.source),
      ',"type":' || to_json(p_event.event_type),
      ',"time":' || to_json(to_char(v_time, 'YYYY-MM-DD"T"HH24":"MI":"SS.MS"Z"')),
      ',"subject":' || to_json(COALESCE(NULLIF(p_event.aggregate_id, ''), p_event.ordering_key)),
      ',"datacontenttype":"application/json"',
      ',"partitionkey":' || to_json(p_event.ordering_key),
      ',"eventversion":' || p_event.event_version,
      v_attributes,
      ',"data":' || p_event.payload || '}'
    );
  END IF;

  IF c_overhead_bytes + octet_length(concat(v_value, p_event.ordering_key, p_event.event_type, v_traceparent))
    > p_settings.max_bytes
  THEN
    RETURN false;
  END IF;

  PERFORM write_feed(
    p_settings.topic, p_event.ordering_key, v_value, v_content_type, CAST(p_event.id AS text), p_event.event_type, v_traceparent
  );
  RETURN true;
END $$;
