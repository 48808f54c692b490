-- Hands records over to Debezium atomically and in order. Both the relay and the connector's
-- heartbeat call this function.
--
-- p_records is a JSON array of {"key", "value", "contentType", "eventId", "eventType",
-- "traceparent"}. Destinations with custom record options, such as mapped headers, use shaped
-- records (see src/destinations/debezium/shape.ts). A call can't mix shaped and unshaped records. A
-- shaped record has these fields instead of "value":
--   shape     A code that tells the connector which headers the record has.
--   base64    The encoded value. Omitted for a tombstone.
--   headers   The values of the mapped headers, under the keys "1" to "8".
--
-- The connector publishes to any topic that a record specifies, so this function accepts only the
-- topics of configured destinations. The heartbeat topic is an exception because it includes the
-- connector's name, which the database doesn't know. Heartbeat records must therefore be empty.
CREATE OR REPLACE FUNCTION hand_over_records(p_topic text, p_records text)
RETURNS boolean
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path FROM CURRENT
AS $$
DECLARE
  c_heartbeat_prefix  CONSTANT text := '__debezium-heartbeat.';
  c_heartbeat_records CONSTANT jsonb := jsonb_build_array(jsonb_build_object('value', '{}'));
  v_is_allowed        boolean;
BEGIN
  v_is_allowed := EXISTS (SELECT FROM destinations WHERE configured AND target = 'debezium:' || p_topic);
  IF NOT v_is_allowed AND starts_with(p_topic, c_heartbeat_prefix) THEN
    v_is_allowed := CAST(p_records AS jsonb) = c_heartbeat_records;
  END IF;
  IF v_is_allowed IS NOT TRUE THEN
    RAISE object_not_in_prerequisite_state USING MESSAGE = format(
      'no Debezium destination has the topic "%s": run the migration with this configuration', p_topic
    );
  END IF;

  IF NOT logs_feed() THEN
    RAISE object_not_in_prerequisite_state
    USING MESSAGE = 'Debezium needs wal_level logical, and the table debezium_feed must not be UNLOGGED';
  END IF;

  -- The relay writes the shape field first, so a prefix check avoids parsing the records twice.
  IF starts_with(p_records, '[{"shape":') THEN
    PERFORM write_shaped_feed(p_topic, given.value)
    FROM json_array_elements(CAST(p_records AS json)) AS given;

    RETURN true;
  END IF;

  PERFORM write_feed(p_topic, given.key, given.value, given."contentType", given."eventId", given."eventType", given.traceparent)
  FROM json_to_recordset(CAST(p_records AS json))
    AS given (key text, value text, "contentType" text, "eventId" text, "eventType" text, traceparent text);

  RETURN true;
END $$;

GRANT EXECUTE ON FUNCTION hand_over_records(text, text) TO outbox_relay;
