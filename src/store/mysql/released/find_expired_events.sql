-- Finds up to p_max_rows events that left all of their queues before the retention period. p_ids becomes a JSON array of their
-- ids, or NULL if there is none.
--
-- FORCE INDEX makes each subquery one lookup, whatever the statistics say. NOT EXISTS could become an antijoin that reads the
-- whole table.
CREATE PROCEDURE outbox.find_expired_events(p_retention_seconds BIGINT, p_max_rows INT, OUT p_ids JSON)
READS SQL DATA
BEGIN
  DECLARE v_cutoff DATETIME(3) DEFAULT UTC_TIMESTAMP(3) - INTERVAL p_retention_seconds SECOND;

  WITH old_receipts AS (
    SELECT receipt.event_id
    FROM receipts receipt FORCE INDEX (receipts_at)
    WHERE receipt.at < v_cutoff
      -- Always true. If the index covered the query and the table seemed empty, MySQL would scan it instead of the range.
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
  SELECT JSON_ARRAYAGG(expired.event_id)
  INTO p_ids
  FROM (SELECT DISTINCT event_id FROM old_receipts) expired;
END
