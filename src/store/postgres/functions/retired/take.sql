-- Keeps the signature of earlier releases. It is take_events() without limits for the destination.
CREATE OR REPLACE FUNCTION take(
  p_token uuid,
  p_relay text,
  p_destination text,
  p_crashes integer,
  p_rows integer,
  p_bytes integer,
  p_lease_ms integer,
  OUT events integer,
  OUT bytes integer
)
LANGUAGE plpgsql
SET search_path FROM CURRENT
AS $$
BEGIN
  SELECT taken.events, taken.bytes
  INTO events, bytes
  FROM take_events(p_token, p_relay, p_destination, p_crashes, p_rows, p_bytes, p_lease_ms, NULL) AS taken;
END $$;
