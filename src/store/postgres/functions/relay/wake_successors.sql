-- Makes the next event of each key claimable, if it is parked. The events that have left the keys p_keys had the seq in p_seqs.
-- The search begins there, so it reads none of a key's earlier dead rows.
--
-- The caller holds the destination lock and provides the planner settings.
CREATE OR REPLACE FUNCTION wake_successors(p_destination text, p_keys text[], p_seqs bigint[])
RETURNS void
LANGUAGE plpgsql
AS $$
BEGIN
  WITH changed AS (
    SELECT departed.ordering_key, min(departed.seq) AS seq
    FROM unnest(p_keys, p_seqs) AS departed (ordering_key, seq)
    GROUP BY departed.ordering_key
  ),
  parked_successors AS (
    SELECT successor.event_id
    FROM changed
    CROSS JOIN LATERAL (
      SELECT event_id, next_at, failed_at
      FROM queue
      WHERE destination = p_destination
        AND ordering_key = changed.ordering_key
        AND seq >= changed.seq
      ORDER BY seq
      LIMIT 1
    ) AS successor
    WHERE successor.next_at IS NULL
      AND successor.failed_at IS NULL
  )
  UPDATE queue
  -- Below the low-water mark, each run of a busy key would wait for a renewal. At the mark, the event still comes first.
  SET next_at = greatest(due_at, (SELECT floor_next_at FROM destinations WHERE name = p_destination))
  WHERE event_id = ANY (ARRAY(SELECT event_id FROM parked_successors))
    AND destination = p_destination;
END $$;
