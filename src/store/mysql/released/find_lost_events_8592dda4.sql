-- Counts lost events, which are in no queue and have no receipt, at a cost that does not grow with the table.
-- Returns {"lost", "start_id", "next_id"}.
--
-- It examines the p_rows events with the highest ids, which are the newest, and p_rows more from the position of a scan that runs
-- through the table from high ids to low ones. In that direction the scan always reaches the end, however fast services write.
-- next_id is where it goes on, or null to begin again. It stays at a lost event, so that one is counted until it is repaired.
CREATE FUNCTION outbox.find_lost_events_8592dda4(p_rows INT)
RETURNS JSON
READS SQL DATA
BEGIN
  -- The column takes any text, and the last code point sorts after all of it.
  DECLARE c_highest_id CHAR(36) DEFAULT CONVERT(x'F48FBFBF' USING utf8mb4);

  DECLARE v_start, v_from, v_page_end, v_highest_lost CHAR(36);
  DECLARE v_lost INT;

  SELECT MAX(scan.start_id)
  INTO v_start
  FROM event_scan scan;
  SET v_from = COALESCE(v_start, c_highest_id);

  -- One statement has one snapshot, so an event that is delivered or cleaned up meanwhile does not look lost.
  -- FORCE INDEX makes each subquery one lookup, whatever the statistics say.
  WITH page AS (
    SELECT id
    FROM events FORCE INDEX (PRIMARY)
    WHERE id <= v_from
    ORDER BY id DESC
    LIMIT p_rows
  ),
  newest AS (
    SELECT id
    FROM events FORCE INDEX (PRIMARY)
    ORDER BY id DESC
    LIMIT p_rows
  )
  SELECT COUNT(*), MAX(candidate.id), (SELECT IF(COUNT(*) = p_rows, MIN(page.id), NULL) FROM page)
  INTO v_lost, v_highest_lost, v_page_end
  FROM (SELECT id FROM page UNION SELECT id FROM newest) candidate
  WHERE 0 = (SELECT COUNT(*) FROM receipts receipt FORCE INDEX (PRIMARY) WHERE receipt.event_id = candidate.id)
    AND 0 = (SELECT COUNT(*) FROM queue queued FORCE INDEX (queue_event) WHERE queued.event_id = candidate.id);

  RETURN JSON_OBJECT(
    'lost', v_lost,
    'start_id', v_start,
    -- A monitor on a read-only server cannot move the scan.
    'next_id', IF(@@read_only OR @@innodb_read_only OR @@transaction_read_only, v_start, COALESCE(v_highest_lost, v_page_end))
  );
END
//
GRANT EXECUTE ON FUNCTION outbox.find_lost_events_8592dda4 TO outbox_monitor, outbox_operator
