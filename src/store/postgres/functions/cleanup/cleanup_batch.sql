-- Deletes up to p_max_rows events that left their last queue more than p_retention_seconds ago,
-- along with their receipts and the error messages of consumers.
--
-- Each call reads a limited number of receipts, starting at the time p_from. This bounds the work
-- even if a replay or another destination is retaining many old events. Specify null for the first
-- call, and pass each next_at to the following call until next_at is null.
CREATE OR REPLACE FUNCTION cleanup_batch(
  p_retention_seconds bigint,
  p_max_rows integer,
  p_from timestamptz,
  OUT deleted bigint,
  OUT next_at timestamptz
)
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path FROM CURRENT
-- For an explanation of these planner settings, see claim.sql.
SET enable_indexscan = on
SET enable_seqscan = off
SET enable_bitmapscan = off
SET enable_sort = off
SET plan_cache_mode = force_generic_plan
SET jit = off
AS $$
DECLARE
  c_max_receipts CONSTANT integer := greatest(10000, p_max_rows);
  c_instant      CONSTANT interval := '1 microsecond';

  v_cutoff timestamptz := clock_timestamp() - p_retention_seconds * interval '1 second';
  v_from   timestamptz := COALESCE(p_from, '-infinity');
  v_until  timestamptz;
  v_last   timestamptz;
  v_ids    uuid[];
  v_locked uuid[];
BEGIN
  PERFORM require_read_committed();

  -- Read all receipts with the same timestamp together because the cursor cannot distinguish them.
  v_until := (
    SELECT at
    FROM receipts
    WHERE at >= v_from
      AND at < v_cutoff
    ORDER BY at
    OFFSET c_max_receipts
    LIMIT 1
  ) + c_instant;

  -- In this function, OFFSET 0 forces one lookup per event. An anti-join might read the whole
  -- table.
  SELECT array_agg(batch.event_id), max(batch.at)
  INTO v_ids, v_last
  FROM (
    SELECT expired.event_id, expired.at
    FROM receipts AS expired
    WHERE expired.at >= v_from
      AND expired.at < COALESCE(v_until, v_cutoff)
      AND NOT EXISTS (SELECT FROM queue WHERE event_id = expired.event_id OFFSET 0)
      -- IS TRUE stops the planner from using the receipts_at index for this lookup.
      AND NOT EXISTS (SELECT FROM receipts WHERE event_id = expired.event_id AND (at >= v_cutoff) IS TRUE OFFSET 0)
    ORDER BY expired.at
    LIMIT p_max_rows
  ) AS batch;

  v_locked := ARRAY(
    SELECT id
    FROM events
    WHERE id = ANY (v_ids)
    ORDER BY id
    FOR UPDATE SKIP LOCKED
  );

  v_ids := ARRAY(
    SELECT candidate
    FROM unnest(v_ids) AS candidate
    -- Include manually deleted events. They cannot be locked, but their receipts still exist.
    WHERE (candidate IN (SELECT unnest(v_locked)) OR NOT EXISTS (SELECT FROM events WHERE id = candidate OFFSET 0))
      -- Check the queue again because a replay might have queued the event before it was locked.
      AND NOT EXISTS (SELECT FROM queue WHERE event_id = candidate OFFSET 0)
  );

  DELETE FROM events
  WHERE id = ANY (v_ids);

  -- A message can quote the payload. The rest of a failure stays because dead letters outlive events.
  UPDATE consumer_failures
  SET message = NULL
  WHERE event_id = ANY (v_ids)
    AND message IS NOT NULL;

  WITH deleted_receipts AS (
    DELETE FROM receipts
    WHERE event_id = ANY (v_ids)
    RETURNING event_id, destination, ordering_key, seq
  ),
  -- Also delete the key floors up to the deleted receipts because they contain ordering keys, which
  -- must not outlive the retention period. Claims never remove the floors if the destination is
  -- paused or an old snapshot is always held.
  deleted_floors AS (
    DELETE FROM key_floors
    WHERE ctid = ANY (ARRAY(
      SELECT passed.ctid
      FROM (
        SELECT destination, ordering_key, max(seq) AS seq
        FROM deleted_receipts
        WHERE EXISTS (SELECT FROM key_floors)
        GROUP BY destination, ordering_key
      ) AS last_deleted
      CROSS JOIN LATERAL (
        SELECT ctid
        FROM key_floors
        WHERE destination = last_deleted.destination
          AND ordering_key = last_deleted.ordering_key
          AND seq <= last_deleted.seq
        FOR UPDATE SKIP LOCKED
      ) AS passed
    ))
  )
  SELECT count(DISTINCT event_id)
  INTO deleted
  FROM deleted_receipts;

  -- Resume at the last timestamp in the batch because more receipts might share it. If every event
  -- in the batch was skipped, move past that timestamp and leave those events to the next cleanup
  -- run.
  next_at := CASE WHEN deleted > 0 THEN v_last ELSE COALESCE(v_last + c_instant, v_until) END;
END $$;

GRANT EXECUTE ON FUNCTION cleanup_batch(bigint, integer, timestamptz) TO outbox_cleanup;
