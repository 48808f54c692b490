-- Finds the blockers among p_ids behind which no event of another batch of the erasure waits. Each is returned as its seq and its
-- destination. spare_blockers.sql says what a blocker is. find_erasable.sql matches a selector in the same way.
--
-- This may read every event behind a blocker, so erase() calls it before it takes the locks for which relays wait.
CREATE OR REPLACE FUNCTION find_last_blockers(p_ids uuid[], p_selector jsonb)
RETURNS text[]
LANGUAGE plpgsql
SET search_path FROM CURRENT
-- It must use the indexes whatever the statistics say. See claim.sql.
SET enable_indexscan = on
SET enable_seqscan = off
SET enable_bitmapscan = off
SET enable_sort = off
SET jit = off
AS $$
DECLARE
  v_by        text := p_selector ->> 'by';
  v_value     text := p_selector ->> 'value';
  v_spellings text[] := spellings(v_value);
  v_type      text := p_selector ->> 'aggregateType';
  v_given_ids uuid[] := ARRAY(SELECT CAST(jsonb_array_elements_text(p_selector -> 'ids') AS uuid));
BEGIN
  RETURN ARRAY(
    SELECT concat(blocker.seq, ' ', blocker.destination)
    FROM queue AS blocker
    WHERE blocker.event_id = ANY (p_ids)
      AND (blocker.failed_at IS NOT NULL OR blocker.tries > 0 OR blocker.crashes > 0)
      AND NOT EXISTS (
        SELECT
        FROM queue AS follower
        WHERE follower.destination = blocker.destination
          AND follower.ordering_key = blocker.ordering_key
          AND follower.seq > blocker.seq
          AND follower.event_id NOT IN (SELECT unnest(p_ids))
          -- A subquery with a value is one lookup for each follower, and never a join.
          AND (
            SELECT CASE v_by
              WHEN 'ids' THEN id = ANY (v_given_ids)
              WHEN 'aggregateId' THEN aggregate_id = ANY (v_spellings) AND (v_type IS NULL OR aggregate_type = v_type)
              WHEN 'orderingKey' THEN ordering_key = ANY (v_spellings)
              ELSE mentions(payload, v_value) OR mentions(
                concat_ws(chr(10), headers, event_type, aggregate_type, aggregate_id, ordering_key, idempotency_key),
                v_value
              )
            END
            FROM events
            WHERE id = follower.event_id
          )
        OFFSET 0
      )
  );
END $$;
