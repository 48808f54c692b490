-- Deletes the expired leases of a destination. An event that such a lease still holds may have crashed its relay, so it
-- becomes a suspect. The caller is claim(), which holds the destination lock and provides the planner settings.
CREATE OR REPLACE FUNCTION expire_leases(p_destination text)
RETURNS void
LANGUAGE plpgsql
SET search_path FROM CURRENT
AS $$
BEGIN
  WITH expired AS (
    DELETE FROM leases
    WHERE destination = p_destination
      AND taken_at >= (SELECT floor_taken_at FROM destinations WHERE name = p_destination)
      AND until <= clock_timestamp()
    RETURNING events, taken_at
  ),
  suspects AS (
    SELECT unnest(events) AS event_id
    FROM expired
    -- No event is blamed if the database itself was down.
    WHERE taken_at > pg_postmaster_start_time()
  )
  UPDATE queue
  SET
    crashes = crashes + 1,
    next_at = CASE WHEN next_at IS NOT NULL THEN clock_timestamp() + put_off(crashes + 1) END
  WHERE event_id = ANY (ARRAY(SELECT event_id FROM suspects))
    AND destination = p_destination;
END $$;
