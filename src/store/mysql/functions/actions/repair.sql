-- Queues lost events, which aren't in any queue and have no receipt, for example because they were
-- written while the enqueue trigger was missing. If p_request is NULL, this function only counts
-- them.
--
-- Each call examines the next p_scan events after the ID p_after. For the first page, specify NULL.
--
-- Returns a JSON object with these fields:
--   next_after   The p_after value for the next call, or null after the last page.
--   lost         The number of lost events on this page.
CREATE FUNCTION outbox.repair(p_after CHAR(36), p_scan INT, p_actor VARCHAR(255), p_reason LONGTEXT, p_request CHAR(36))
RETURNS JSON
MODIFIES SQL DATA
BEGIN
  DECLARE v_earlier_result, v_page_size, v_lost_count, v_queued_rows INT;
  DECLARE v_last_id CHAR(36);
  DECLARE v_lost JSON;

  -- Serialize repairs. Otherwise, this call could queue an event that another repair just queued
  -- and a relay already delivered.
  CALL lock_history();
  SET v_earlier_result = done_before(p_request);

  WITH page AS (
    SELECT event.id
    -- With stale statistics, MySQL might scan another index and sort the result.
    FROM events event FORCE INDEX (PRIMARY)
    WHERE event.id > COALESCE(p_after, '')
    ORDER BY event.id
    LIMIT p_scan
  ),
  examined AS (
    SELECT
      page.id,
      0 = (SELECT COUNT(*) FROM queue queued WHERE queued.event_id = page.id)
        AND 0 = (SELECT COUNT(*) FROM receipts receipt WHERE receipt.event_id = page.id) AS is_lost
    FROM page
  )
  -- MySQL's aggregates don't support FILTER, so v_lost contains a null for each event that isn't
  -- lost.
  SELECT COUNT(*), MAX(id), COUNT(IF(is_lost, 1, NULL)), JSON_ARRAYAGG(IF(is_lost, JSON_OBJECT('id', id), NULL))
  INTO v_page_size, v_last_id, v_lost_count, v_lost
  FROM examined;

  IF p_request IS NOT NULL AND v_earlier_result IS NULL AND v_lost_count > 0 THEN
    CALL requeue(v_lost, NULL, FALSE, v_queued_rows);

    INSERT INTO audit (actor, action, reason, filter, request, events)
    VALUES (p_actor, 'repair', p_reason, JSON_OBJECT('after', p_after, 'scan', p_scan), p_request, v_lost_count);

    INSERT INTO audit_events (event_id, act_id)
    SELECT lost.id, LAST_INSERT_ID()
    FROM JSON_TABLE(v_lost, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$.id')) lost
    WHERE lost.id IS NOT NULL;
  END IF;

  RETURN JSON_OBJECT(
    'next_after', IF(v_page_size = p_scan, v_last_id, NULL),
    'lost', COALESCE(v_earlier_result, v_lost_count)
  );
END
//
GRANT EXECUTE ON FUNCTION outbox.repair TO outbox_operator
