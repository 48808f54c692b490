-- Prevents an erasure from causing the delivery of events that it's supposed to erase. A queued
-- event is a blocker if it has an ordering key and it failed, had an unsuccessful attempt or is a
-- suspected poison event. Erasing a blocker lets relays send the events behind it, so the blocker
-- must remain while any of those events still has to be erased.
--
-- p_free lists the events in the p_ids batch that could be erased now. This function returns that
-- list without the blockers that must remain. A blocker must remain in any of these cases:
--   1. A later event with the same key and destination is in this batch but can't be erased yet,
--      for example because it's leased at another destination.
--   2. find_last_blockers() didn't include it in p_last_blockers.
--   3. An operator rerouted events after find_last_blockers() ran.
--
-- The caller, erase(), holds the destination locks.
CREATE OR REPLACE FUNCTION spare_blockers(p_free uuid[], p_ids uuid[], p_last_blockers text[])
RETURNS uuid[]
LANGUAGE plpgsql
SET search_path FROM CURRENT
-- Relays wait for this function, so force index scans regardless of statistics. For details, see
-- claim.sql.
SET enable_indexscan = on
SET enable_seqscan = off
SET enable_sort = off
SET jit = off
AS $$
DECLARE
  v_reroutes bigint := recent_reroutes();
  v_free     uuid[] := p_free;
  v_spared   uuid[];
BEGIN
  -- Repeat until nothing changes because a spared event might be behind a blocker in another queue.
  LOOP
    v_spared := ARRAY(
      WITH batch AS MATERIALIZED (
        SELECT *, event_id IN (SELECT unnest(v_free)) AS is_free
        FROM queue
        WHERE event_id = ANY (p_ids)
      )
      SELECT blocker.event_id
      FROM batch AS blocker
      WHERE blocker.is_free
        AND blocker.ordering_key IS NOT NULL
        AND (blocker.failed_at IS NOT NULL OR blocker.tries > 0 OR blocker.crashes > 0)
        AND (
          concat_ws(' ', blocker.seq, blocker.destination, v_reroutes) <> ALL (p_last_blockers)
          OR EXISTS (
            SELECT
            FROM batch AS follower
            WHERE NOT follower.is_free
              AND follower.destination = blocker.destination
              AND follower.ordering_key = blocker.ordering_key
              AND follower.seq > blocker.seq
          )
        )
    );
    EXIT WHEN v_spared = '{}';

    v_free := ARRAY(SELECT id FROM unnest(v_free) AS id WHERE id <> ALL (v_spared));
  END LOOP;

  RETURN v_free;
END $$;
