-- Parks up to p_count events that are not the heads of their keys, so that later scans do not see them, and returns their number.
-- It parks only events of p_keys, unless that is null. Only the front of the queue is searched. Otherwise a blocked key with few
-- events would cost a scan of the whole backlog.
--
-- The caller holds the destination lock, and p_state is its row. It runs with the search path and planner settings of claim().
CREATE OR REPLACE FUNCTION park_events(
  p_state destinations,
  p_now timestamptz,
  p_crashes integer,
  p_scan_rows integer,
  p_keys text[],
  p_count integer,
  OUT parked integer
)
LANGUAGE plpgsql
AS $$
DECLARE
  v_uses_floors boolean := p_state.floors_set_at IS NOT NULL;
BEGIN
  WITH followers AS (
    SELECT front.event_id
    FROM front_of_queue(p_state.name, p_crashes, p_state.floor_next_at, p_now, p_scan_rows + p_count) AS front
    -- CASE spares the events of other keys the search for their head.
    WHERE CASE
      WHEN p_keys IS NULL OR front.ordering_key IN (SELECT unnest(p_keys))
      THEN NOT (SELECT is_head FROM place_in_key(p_state.name, front.ordering_key, front.seq, v_uses_floors))
    END
    LIMIT p_count
  )
  UPDATE queue
  SET next_at = NULL
  WHERE event_id = ANY (ARRAY(SELECT event_id FROM followers))
    AND destination = p_state.name;

  GET DIAGNOSTICS parked = ROW_COUNT;
END $$;
