-- Keeps an erasure from causing the delivery of one of its own events. A blocker is a queued event with an ordering key that has
-- failed, was rejected or is a suspected poison event. Erasing it lets relays send the events behind it, so it must stay while
-- any of those is still to be erased.
--
-- p_free lists the events of the batch p_ids that could be erased now. This returns it without the blockers that must stay. A
-- blocker stays if an event of this batch stays behind it, for example one that is in flight to another destination. It also
-- stays unless find_last_blockers() has listed it in p_last_blockers, and no events have been rerouted since.
--
-- The caller is erase(), which holds the destination locks.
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
