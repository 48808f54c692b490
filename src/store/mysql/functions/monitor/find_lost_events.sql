-- Counts lost events, which aren't in any queue and have no receipt. Returns {"lost", "start_id",
-- "next_id"}.
--
-- To keep the cost independent of the table's size, each call examines the newest p_rows events by
-- UUIDv7, plus the next p_rows events in an ongoing scan of the table. The scan goes from high IDs
-- to low IDs, so it finishes regardless of how fast services write.
--
-- next_id is where the scan continues, or null to start over. The scan stops at a lost event so
-- that the event is counted until it's repaired.
CREATE FUNCTION outbox.find_lost_events(p_rows INT)
RETURNS JSON
READS SQL DATA
BEGIN
  -- An ID can be any text, so use the highest Unicode code point as the upper bound.
  DECLARE c_highest_id CHAR(36) DEFAULT CONVERT(x'F48FBFBF' USING utf8mb4);
  -- Search for the newest events below tomorrow's UUIDv7. This excludes nearly all random IDs, such
  -- as IDs from adopted tables. The extra day allows for clock skew in services.
  DECLARE c_tomorrow BIGINT DEFAULT TIMESTAMPDIFF(SECOND, '1970-01-01', UTC_TIMESTAMP() + INTERVAL 1 DAY) * 1000;
  DECLARE c_newest_id CHAR(36) DEFAULT LOWER(LEFT(LPAD(HEX(c_tomorrow), 12, '0'), 8));

  DECLARE v_start, v_from, v_page_end, v_highest_lost CHAR(36);
  DECLARE v_lost INT;

  SELECT MAX(scan.start_id)
  INTO v_start
  FROM event_scan scan;
  SET v_from = COALESCE(v_start, c_highest_id);

  -- Use a single statement, and therefore one snapshot, so that an event that's concurrently
  -- delivered or cleaned up doesn't appear lost. FORCE INDEX makes each subquery a single lookup,
  -- regardless of statistics.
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
    WHERE id <= c_newest_id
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
    -- On a read-only server, keep the current position because the monitor can't store a new one.
    'next_id', IF(@@read_only OR @@innodb_read_only OR @@transaction_read_only, v_start, COALESCE(v_highest_lost, v_page_end))
  );
END
//
GRANT EXECUTE ON FUNCTION outbox.find_lost_events TO outbox_monitor, outbox_operator
