-- Returns the seq of the queued event that directly precedes p_seq in its ordering key, or no row if there is none.
-- It has no SET clause, so the planner inlines it into the calling statement.
CREATE OR REPLACE FUNCTION previous_in_key(p_destination text, p_ordering_key text, p_seq bigint)
RETURNS TABLE (seq bigint)
LANGUAGE sql
STABLE
AS $$
  SELECT queue.seq
  FROM queue
  WHERE queue.destination = p_destination
    AND queue.ordering_key = p_ordering_key
    AND queue.seq < p_seq
  -- This order selects the index queue_key. A backward scan finds a live row before it reaches the dead rows of the key.
  ORDER BY queue.seq DESC
  LIMIT 1
$$;
