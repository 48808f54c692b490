-- Deletes up to p_max_rows events, with their receipts, that left their last queue before the retention period.
--
-- It reads a limited number of receipts from the time p_from on, so that no call reads past all the events that a replay or another
-- destination keeps. Begin with a null p_from, and pass next_at to the next call until that is null.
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
-- claim.sql explains these planner settings.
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

  -- The receipts of one instant are read together, because a position cannot tell them apart.
  v_until := (
    SELECT at
    FROM receipts
    WHERE at >= v_from
      AND at < v_cutoff
    ORDER BY at
    OFFSET c_max_receipts
    LIMIT 1
  ) + c_instant;

  -- Each other OFFSET in this function forces one lookup for each event. An anti-join may read the whole table.
  SELECT array_agg(batch.event_id), max(batch.at)
  INTO v_ids, v_last
  FROM (
    SELECT expired.event_id, expired.at
    FROM receipts AS expired
    WHERE expired.at >= v_from
      AND expired.at < COALESCE(v_until, v_cutoff)
      AND NOT EXISTS (SELECT FROM queue WHERE event_id = expired.event_id OFFSET 0)
      -- IS TRUE keeps the planner from using the index receipts_at for this lookup.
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
    -- An event that was deleted by hand cannot be locked, but its receipts are left.
    WHERE (candidate IN (SELECT unnest(v_locked)) OR NOT EXISTS (SELECT FROM events WHERE id = candidate OFFSET 0))
      -- A replay may have queued the event again before it was locked.
      AND NOT EXISTS (SELECT FROM queue WHERE event_id = candidate OFFSET 0)
  );

  DELETE FROM events
  WHERE id = ANY (v_ids);

  WITH deleted_receipts AS (
    DELETE FROM receipts
    WHERE event_id = ANY (v_ids)
    RETURNING event_id, destination, ordering_key, seq
  ),
  -- Low-water marks hold ordering keys, which must not outlive the retention. A destination that is paused, or always under some
  -- snapshot, never removes its marks itself.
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

  -- The batch may have ended within an instant. If all of its events were locked, they are left to the next cleanup.
  next_at := CASE WHEN deleted > 0 THEN v_last ELSE COALESCE(v_last + c_instant, v_until) END;
END $$;

GRANT EXECUTE ON FUNCTION cleanup_batch(bigint, integer, timestamptz) TO outbox_cleanup;
