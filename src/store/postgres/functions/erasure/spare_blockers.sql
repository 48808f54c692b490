-- Returns p_ids without the events that must stay for now, because they block a later event of the same erasure. Relays would
-- otherwise send that event before the erasure reaches it: it may be in flight to another destination, or in a later batch.
--
-- An event blocks its key in a queue in which it has failed, was refused or is a suspect. The caller is erase(), which holds the
-- destination locks. find_erasable.sql matches a selector in the same way.
CREATE OR REPLACE FUNCTION spare_blockers(p_ids uuid[], p_selector jsonb)
RETURNS uuid[]
LANGUAGE plpgsql
SET search_path FROM CURRENT
-- Relays wait for this function, so it must use the indexes whatever the statistics say. See claim.sql.
SET enable_indexscan = on
SET enable_seqscan = off
SET enable_bitmapscan = off
SET enable_sort = off
SET jit = off
AS $$
DECLARE
  -- This bounds the time for which relays wait.
  c_max_followers CONSTANT integer := 1000;
  v_by            text := p_selector ->> 'by';
  v_value         text := p_selector ->> 'value';
  v_type          text := p_selector ->> 'aggregateType';
  v_given_ids     uuid[] := ARRAY(SELECT CAST(jsonb_array_elements_text(p_selector -> 'ids') AS uuid));
  v_ids           uuid[] := p_ids;
  v_spared        uuid[];
BEGIN
  -- An event that stays may itself be blocked in another queue, so the search repeats.
  LOOP
    v_spared := ARRAY(
      SELECT blocker.event_id
      FROM queue AS blocker
      WHERE blocker.event_id = ANY (v_ids)
        AND (blocker.failed_at IS NOT NULL OR blocker.tries > 0 OR blocker.crashes > 0)
        AND EXISTS (
          SELECT
          FROM (
            SELECT event_id
            FROM queue
            WHERE destination = blocker.destination
              AND ordering_key = blocker.ordering_key
              AND seq > blocker.seq
            ORDER BY seq
            LIMIT c_max_followers
          ) AS follower
          -- A subquery with a value is one lookup for each follower, and never a join.
          WHERE follower.event_id NOT IN (SELECT unnest(v_ids))
            AND (
              SELECT CASE v_by
                WHEN 'ids' THEN id = ANY (v_given_ids)
                WHEN 'aggregateId' THEN aggregate_id = v_value AND (v_type IS NULL OR aggregate_type = v_type)
                WHEN 'orderingKey' THEN ordering_key = v_value
                ELSE mentions(payload, v_value) OR mentions(
                  concat_ws(chr(10), headers, event_type, aggregate_type, aggregate_id, ordering_key, idempotency_key),
                  v_value
                )
              END
              FROM events
              WHERE id = follower.event_id
            )
        )
    );
    EXIT WHEN v_spared = '{}';

    v_ids := ARRAY(SELECT id FROM unnest(v_ids) AS id WHERE id <> ALL (v_spared));
  END LOOP;

  RETURN v_ids;
END $$;
