-- Writes one Kafka record to the WAL by inserting a row and immediately deleting it. Debezium reads
-- the record after the commit.
CREATE OR REPLACE FUNCTION write_feed(
  p_topic text, p_key text, p_value text, p_content_type text, p_event_id text, p_event_type text, p_traceparent text
)
RETURNS void
LANGUAGE plpgsql
SET search_path FROM CURRENT
-- Make the DELETE look up its row by ctid, even though the statistics show an empty table.
SET enable_seqscan = off
SET enable_tidscan = on
AS $$
DECLARE
  v_route text := p_topic || CASE WHEN p_traceparent IS NULL THEN '' ELSE '/traced' END;
  v_row   tid;
BEGIN
  INSERT INTO debezium_feed (route, record_key, record_value, content_type, event_id, event_type, traceparent)
  VALUES (v_route, p_key, p_value, p_content_type, p_event_id, p_event_type, p_traceparent)
  RETURNING ctid INTO v_row;

  DELETE FROM debezium_feed
  WHERE ctid = v_row;
END $$;
