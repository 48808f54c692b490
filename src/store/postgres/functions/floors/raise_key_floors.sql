-- Raises the low-water mark of each key in p_taken to its head. The search for the key's next head ends there, and so reads none
-- of its dead rows. Order depends on no event of the key being queued below its mark, now or later:
--
--   * A writer holds the key's lock from drawing seq until it commits, so none is still open below an event that we can see.
--     requeue() draws seq without that lock, so its events alone raise no mark.
--   * requeue() and reroute() may add events below a head. They call hold_key_floors(), and no mark rises until they commit.
--   * reroute() and apply_action() move events with their old seq, and delete the marks of their keys.
--
-- A mark is a new row of key_floors, never an update. A lookup finds the highest one first, and reads none of the earlier ones.
--
-- The caller holds the destination lock, and may_raise_key_floors() was true before it searched for the heads.
CREATE OR REPLACE FUNCTION raise_key_floors(p_destination text, p_taken uuid[])
RETURNS void
LANGUAGE plpgsql
AS $$
BEGIN
  INSERT INTO key_floors (destination, ordering_key, seq)
  SELECT p_destination, ordering_key, min(seq)
  FROM queue
  WHERE event_id = ANY (p_taken)
    AND destination = p_destination
    -- IS TRUE keeps the planner from using the index queue_key, which would read the whole queue.
    AND (ordering_key IS NOT NULL) IS TRUE
  GROUP BY ordering_key
  HAVING NOT bool_and(requeued)
  ON CONFLICT DO NOTHING;
END $$;
