-- Queues lost events, which aren't in any queue and have no receipt, for example because they were
-- written while the enqueue trigger was disabled. If p_request is null, this function only counts
-- the events.
--
-- Each call examines the next p_scan events after the ID p_after. For the first page, specify null.
--
-- Results:
--   next_after   The p_after value for the next call, or null after the last page.
--   lost         The number of lost events on this page.
CREATE OR REPLACE FUNCTION repair(p_after uuid, p_scan integer, p_actor text, p_reason text, p_request uuid)
RETURNS TABLE (next_after text, lost bigint)
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path FROM CURRENT
AS $$
DECLARE
  c_outbox_locks   CONSTANT integer := 1869968482;
  c_repair_lock    CONSTANT integer := -1;
  v_earlier_result bigint := done_before(p_request);
  v_page           uuid[];
  v_lost           uuid[];
BEGIN
  -- Serialize repairs. Otherwise, this call could queue an event that another repair just queued
  -- and a relay already delivered.
  PERFORM pg_advisory_xact_lock(c_outbox_locks, c_repair_lock);

  v_page := ARRAY(
    SELECT id
    FROM events
    WHERE p_after IS NULL OR id > p_after
    ORDER BY id
    LIMIT p_scan
  );

  v_lost := ARRAY(
    SELECT candidate
    FROM unnest(v_page) AS candidate
    -- OFFSET 0 forces one lookup per event instead of a join.
    WHERE NOT EXISTS (SELECT FROM queue WHERE event_id = candidate OFFSET 0)
      AND NOT EXISTS (SELECT FROM receipts WHERE event_id = candidate OFFSET 0)
    -- The events are queued in this order.
    ORDER BY candidate
  );

  next_after := CASE WHEN cardinality(v_page) = p_scan THEN CAST(v_page[p_scan] AS text) END;
  lost := COALESCE(v_earlier_result, cardinality(v_lost));

  IF p_request IS NOT NULL AND v_earlier_result IS NULL AND lost > 0 THEN
    PERFORM requeue(v_lost, array_fill(CAST(NULL AS text), ARRAY[cardinality(v_lost)]), NULL, false);

    INSERT INTO audit (actor, action, reason, filter, request, event_ids)
    VALUES (p_actor, 'repair', p_reason, json_build_object('after', p_after, 'scan', p_scan), p_request, v_lost);
  END IF;

  RETURN NEXT;
END $$;
