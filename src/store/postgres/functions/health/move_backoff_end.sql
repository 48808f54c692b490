-- Moves the end of a destination's backoff: to the end of a lease of probes, for whose outcome other relays wait, or into the
-- past if p_until is null. An operator's pause stays. The caller holds the destination lock and provides the search path.
CREATE OR REPLACE FUNCTION move_backoff_end(p_destination text, p_until timestamptz)
RETURNS void
LANGUAGE plpgsql
AS $$
BEGIN
  UPDATE destinations
  SET paused_until = COALESCE(p_until, '-infinity')
  WHERE name = p_destination;
END $$;
