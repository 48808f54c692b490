-- Locks all destinations, the specified events and their failures' messages, without waiting for
-- writers or consumers. Returns the events that can be erased now, which excludes any that are
-- leased, locked by another transaction or queued at a destination too new to have been locked.
CREATE OR REPLACE FUNCTION lock_erasable(p_ids uuid[])
RETURNS uuid[]
LANGUAGE plpgsql
SET search_path FROM CURRENT
-- Relays wait for this function, so force index scans regardless of statistics. For details, see
-- claim.sql.
SET enable_indexscan = on
SET enable_seqscan = off
AS $$
DECLARE
  v_locked   text[];
  v_free_ids uuid[];
  v_busy_ids uuid[];
BEGIN
  -- A destination that a writer misspelled has no row to lock yet, so create one.
  INSERT INTO destinations (name, configured)
  SELECT DISTINCT destination, false
  FROM queue
  WHERE event_id = ANY (p_ids)
    AND destination NOT IN (SELECT name FROM destinations)
  ORDER BY destination
  ON CONFLICT DO NOTHING;

  -- Lock all destinations because the events can move between queues while this statement waits.
  v_locked := ARRAY(
    SELECT name
    FROM destinations
    ORDER BY name
    FOR UPDATE
  );

  -- Skip locked events. A replay locks its events while it requeues them.
  v_free_ids := ARRAY(
    SELECT id
    FROM events
    WHERE id = ANY (p_ids)
    FOR UPDATE SKIP LOCKED
  );

  -- A consumer can lock its failure without locking the event. Relays must not wait for it to commit.
  v_busy_ids := ARRAY(
    WITH locked AS MATERIALIZED (
      SELECT event_id, consumer, replay_id
      FROM consumer_failures
      WHERE event_id = ANY (p_ids)
        AND message IS NOT NULL
      FOR UPDATE SKIP LOCKED
    )
    SELECT event_id
    FROM consumer_failures
    WHERE event_id = ANY (p_ids)
      AND message IS NOT NULL
      AND (event_id, consumer, replay_id) NOT IN (SELECT * FROM locked)
  );

  RETURN ARRAY(
    SELECT candidate
    FROM unnest(p_ids) AS candidate
    WHERE (candidate IN (SELECT unnest(v_free_ids)) OR NOT EXISTS (SELECT FROM events WHERE id = candidate OFFSET 0))
      AND candidate <> ALL (v_busy_ids)
      AND candidate NOT IN (SELECT unnest(events) FROM leases WHERE until > clock_timestamp())
      AND NOT EXISTS (SELECT FROM queue WHERE event_id = candidate AND destination <> ALL (v_locked) OFFSET 0)
  );
END $$;
