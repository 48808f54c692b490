-- Keeps a circuit open until p_until, or makes an open one half-open at once if that is null. A claim of probes passes the end of
-- its lease, so that other relays wait for their outcome. The trigger keep_pause leaves an operator's pause as it is.
-- The caller holds the destination lock and provides the search path.
CREATE OR REPLACE FUNCTION move_backoff_end(p_destination text, p_until timestamptz)
RETURNS void
LANGUAGE plpgsql
AS $$
BEGIN
  UPDATE destinations
  SET paused_until = COALESCE(p_until, '-infinity')
  WHERE name = p_destination;
END $$;
