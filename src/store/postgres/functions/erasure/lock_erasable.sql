-- Locks these events and all destinations, without waiting for a writer. Returns the events that can be erased now, which are
-- neither in flight nor locked by somebody else.
CREATE OR REPLACE FUNCTION lock_erasable(p_ids uuid[])
RETURNS uuid[]
LANGUAGE plpgsql
SET search_path FROM CURRENT
-- Relays wait for this function, so it must use the indexes whatever the statistics say. See claim.sql.
SET enable_indexscan = on
SET enable_seqscan = off
AS $$
DECLARE
  v_locked   text[];
  v_free_ids uuid[];
BEGIN
  -- A destination that a writer misspelled has no row to lock yet.
  INSERT INTO destinations (name, configured)
  SELECT DISTINCT destination, false
  FROM queue
  WHERE event_id = ANY (p_ids)
    AND destination NOT IN (SELECT name FROM destinations)
  ORDER BY destination
  ON CONFLICT DO NOTHING;

  -- The events may move between the queues during the wait, so all are locked.
  v_locked := ARRAY(
    SELECT name
    FROM destinations
    ORDER BY name
    FOR UPDATE
  );

  -- A replay holds such a lock until it has queued the event.
  v_free_ids := ARRAY(
    SELECT id
    FROM events
    WHERE id = ANY (p_ids)
    FOR UPDATE SKIP LOCKED
  );

  RETURN ARRAY(
    SELECT candidate
    FROM unnest(p_ids) AS candidate
    WHERE (candidate IN (SELECT unnest(v_free_ids)) OR NOT EXISTS (SELECT FROM events WHERE id = candidate OFFSET 0))
      AND candidate NOT IN (SELECT unnest(events) FROM leases WHERE until > clock_timestamp())
      AND NOT EXISTS (SELECT FROM queue WHERE event_id = candidate AND destination <> ALL (v_locked) OFFSET 0)
  );
END $$;
