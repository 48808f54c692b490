-- Returns p_free, the events of the batch p_ids that could be erased now, without those that must stay because they block a later
-- event of the same erasure. Relays would otherwise send that event before the erasure reaches it: it may be in flight to another
-- destination, or in a later batch.
--
-- An event is a blocker in a queue in which it has an ordering key, and has failed, was refused or is a suspect. It may go only
-- if it is in p_last_blockers, from find_last_blockers(), and no events have been rerouted since that search. The caller is
-- erase(), which holds the destination locks.
CREATE OR REPLACE FUNCTION spare_blockers(p_free uuid[], p_ids uuid[], p_last_blockers text[])
RETURNS uuid[]
LANGUAGE plpgsql
SET search_path FROM CURRENT
-- Relays wait for this function, so it must use the indexes whatever the statistics say. See claim.sql.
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
  -- An event that stays may itself be blocked in another queue, so the search repeats.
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
