-- Checks about p_max_rows of consumers' failures, starting at the event ID p_from. Specify null for
-- the first call, and pass each result to the following call until the result is null.
--
-- A failure is deleted when it expires or the inbox has closed it. A closed failure must be deleted
-- before the consumer prunes its inbox record, which takes at least a day. Otherwise, it would
-- appear to be open again.
CREATE OR REPLACE FUNCTION cleanup_failures(p_max_rows integer, p_from uuid)
RETURNS uuid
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
  -- The longest time that SQS keeps a dead letter.
  c_retention     CONSTANT interval := '14 days';
  -- A discarded dead letter usually gets a retry next, which finds the queue in this table.
  c_discard_grace CONSTANT interval := '1 hour';

  v_from uuid := COALESCE(p_from, '00000000-0000-0000-0000-000000000000');
  v_last uuid;
BEGIN
  PERFORM require_read_committed();

  SELECT page.event_id
  INTO v_last
  FROM (SELECT event_id FROM consumer_failures WHERE event_id >= v_from ORDER BY event_id LIMIT p_max_rows) AS page
  ORDER BY page.event_id DESC
  LIMIT 1;

  IF v_last IS NULL THEN
    RETURN NULL;
  END IF;

  DELETE FROM consumer_failures
  WHERE ctid = ANY (ARRAY(
    SELECT ctid
    FROM consumer_failures
    WHERE event_id BETWEEN v_from AND v_last
      AND last_at < now() - c_retention
    FOR UPDATE SKIP LOCKED
  ));

  -- The inbox might be missing, or have another owner who has not granted access to it.
  IF has_table_privilege(to_regclass('inbox_events'), 'SELECT') THEN
    DELETE FROM consumer_failures
    WHERE ctid = ANY (ARRAY(
      SELECT failure.ctid
      FROM consumer_failures AS failure
      WHERE failure.event_id BETWEEN v_from AND v_last
        AND (
          SELECT bool_or(replay_id = failure.replay_id)
            AND NOT bool_or(replay_id = 'unfinished:' || failure.replay_id)
            AND NOT bool_or(
              replay_id = 'discarded:' || failure.replay_id AND failure.gave_up AND handled_at > now() - c_discard_grace
            )
          -- find_missed_events.sql explains how this forces a lookup in the primary key.
          FROM (
            SELECT replay_id, handled_at
            FROM inbox_events AS handled
            WHERE handled.consumer = failure.consumer
              AND handled.event_id BETWEEN CAST(failure.event_id AS text) AND CAST(failure.event_id AS text)
            ORDER BY handled.event_id
            OFFSET 0
          ) AS records
        )
      FOR UPDATE OF failure SKIP LOCKED
    ));
  END IF;

  -- cleanup_batch() and erasure clear the messages of the events that they delete. This covers
  -- events that were deleted manually.
  UPDATE consumer_failures
  SET message = NULL
  WHERE ctid = ANY (ARRAY(
    SELECT failure.ctid
    FROM consumer_failures AS failure
    WHERE failure.event_id BETWEEN v_from AND v_last
      AND failure.message IS NOT NULL
      AND NOT EXISTS (SELECT FROM events WHERE id = failure.event_id OFFSET 0)
    FOR UPDATE OF failure SKIP LOCKED
  ));

  RETURN (SELECT event_id FROM consumer_failures WHERE event_id > v_last ORDER BY event_id LIMIT 1);
END $$;

GRANT EXECUTE ON FUNCTION cleanup_failures(integer, uuid) TO outbox_cleanup;
