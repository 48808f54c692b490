-- Returns the first p_rows events of a queue that are due at p_now, leased or not. If p_crashes is 0, these are first attempts
-- from the low-water mark p_floor on. Otherwise they are suspects with at most that many crashes. It has no SET clause, so the
-- planner inlines it into the calling statement.
CREATE OR REPLACE FUNCTION front_of_queue(
  p_destination text,
  p_crashes integer,
  p_floor timestamptz,
  p_now timestamptz,
  p_rows integer
)
RETURNS TABLE (
  event_id uuid, seq bigint, next_at timestamptz, ordering_key text, bytes integer, crashes integer
)
LANGUAGE sql
STABLE
AS $$
  (
    SELECT q.event_id, q.seq, q.next_at, q.ordering_key, q.bytes, q.crashes
    FROM queue q
    WHERE p_crashes = 0
      AND q.destination = p_destination
      AND q.priority = 0
      AND q.crashes = 0
      AND q.next_at BETWEEN p_floor AND p_now
    ORDER BY q.next_at, q.seq
    LIMIT p_rows
  )
  UNION ALL
  (
    SELECT q.event_id, q.seq, q.next_at, q.ordering_key, q.bytes, q.crashes
    FROM queue q
    WHERE p_crashes > 0
      AND q.destination = p_destination
      AND q.suspect
      AND q.crashes <= p_crashes
      AND q.next_at <= p_now
    ORDER BY q.next_at, q.seq
    LIMIT p_rows
  )
$$;
