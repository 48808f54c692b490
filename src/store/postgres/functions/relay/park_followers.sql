-- Parks those events of p_blocked_keys that are not the heads of their keys, so that later scans do not see them. Only the front
-- of the queue is searched. Otherwise a blocked key with few events would cost a scan of the whole backlog.
--
-- The caller holds the destination lock, and p_state is its row. It runs with the search path and planner settings of claim().
CREATE OR REPLACE FUNCTION park_followers(
  p_state destinations,
  p_now timestamptz,
  p_crashes integer,
  p_scan_rows integer,
  p_blocked_keys text[]
)
RETURNS void
LANGUAGE plpgsql
AS $$
DECLARE
  -- This bounds the time for which the destination is locked.
  c_max_parked  CONSTANT integer := 2000;
  v_uses_floors boolean := p_state.floors_set_at IS NOT NULL;
BEGIN
  WITH followers AS (
    SELECT front.event_id
    FROM queue_front(p_state.name, p_crashes, p_state.floor_next_at, p_now, '{}', p_scan_rows + c_max_parked) AS front
    WHERE front.ordering_key = ANY (p_blocked_keys)
      AND NOT (SELECT is_head FROM place_in_key(p_state.name, front.ordering_key, front.seq, v_uses_floors))
    LIMIT c_max_parked
  )
  UPDATE queue
  SET next_at = NULL
  WHERE event_id = ANY (ARRAY(SELECT event_id FROM followers))
    AND destination = p_state.name;
END $$;
