-- Finds up to p_max_rows events that left their last queue more than p_retention_seconds ago. It
-- reads a few pages of receipts, starting at the time p_from, or at the oldest receipt if p_from is
-- NULL.
--
-- Results:
--   p_ids    A JSON array of event IDs, or NULL if none were found.
--   p_last   The time of the last processed receipt, or NULL if no events were found and no
--            receipts past retention remain to be read.
--
-- FORCE INDEX makes each subquery a single lookup, regardless of statistics. NOT EXISTS is avoided
-- because it could become an antijoin that reads the whole table. The condition on attempts is
-- always true, but it prevents the index from covering the query. If the table seems empty, MySQL
-- would scan a whole covering index instead of the range.
CREATE PROCEDURE outbox.find_expired_events(
  p_retention_seconds BIGINT,
  p_max_rows INT,
  p_from DATETIME(6),
  OUT p_ids JSON,
  OUT p_last DATETIME(6)
)
READS SQL DATA
BEGIN
  DECLARE c_page_rows INT DEFAULT GREATEST(1000, p_max_rows);

  DECLARE v_pages_left INT DEFAULT 10;
  DECLARE v_cutoff DATETIME(3) DEFAULT UTC_TIMESTAMP(3) - INTERVAL p_retention_seconds SECOND;
  DECLARE v_from DATETIME(6) DEFAULT COALESCE(p_from, '1000-01-01');
  DECLARE v_page_end, v_until DATETIME(6);

  REPEAT
    SELECT MAX(page_end.at)
    INTO v_page_end
    FROM (
      SELECT receipt.at
      FROM receipts receipt FORCE INDEX (receipts_at)
      WHERE receipt.at >= v_from
        AND receipt.at < v_cutoff
        AND receipt.attempts >= 0
      ORDER BY receipt.at
      LIMIT c_page_rows, 1
    ) page_end;
    -- Read all receipts with the same timestamp together because the cursor can't distinguish them.
    SET v_until = COALESCE(v_page_end + INTERVAL 1 MICROSECOND, v_cutoff);

    WITH old_receipts AS (
      SELECT receipt.event_id, receipt.at
      FROM receipts receipt FORCE INDEX (receipts_at)
      WHERE receipt.at >= v_from
        AND receipt.at < v_until
        AND receipt.attempts >= 0
        AND 0 = (
          SELECT COUNT(*)
          FROM queue queued FORCE INDEX (queue_event)
          WHERE queued.event_id = receipt.event_id
        )
        AND 0 = (
          SELECT COUNT(*)
          FROM receipts recent FORCE INDEX (PRIMARY)
          WHERE recent.event_id = receipt.event_id
            AND recent.at >= v_cutoff
        )
      ORDER BY receipt.at
      LIMIT p_max_rows
    )
    SELECT JSON_ARRAYAGG(expired.event_id), COALESCE(MAX(expired.at), v_page_end)
    INTO p_ids, p_last
    FROM (SELECT event_id, MAX(at) AS at FROM old_receipts GROUP BY event_id) expired;

    SET v_from = v_until, v_pages_left = v_pages_left - 1;
  UNTIL p_ids IS NOT NULL OR p_last IS NULL OR v_pages_left = 0
  END REPEAT;
END
