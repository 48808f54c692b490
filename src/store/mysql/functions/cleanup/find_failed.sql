-- Finds up to p_max_rows queued events that failed more than p_retention_seconds ago. Returns a
-- JSON array of {"seq", "destination"} for discard_failed(), or NULL if there are none.
CREATE FUNCTION outbox.find_failed(p_retention_seconds BIGINT, p_max_rows INT)
RETURNS LONGTEXT
READS SQL DATA
BEGIN
  DECLARE v_cutoff DATETIME(3) DEFAULT UTC_TIMESTAMP(3) - INTERVAL p_retention_seconds SECOND;
  DECLARE v_events LONGTEXT;

  WITH expired AS (
    SELECT queued.seq, queued.destination
    -- With stale statistics, MySQL might scan the whole backlog.
    FROM queue queued FORCE INDEX (queue_failed)
    WHERE queued.failed_at < v_cutoff
    ORDER BY queued.failed_at
    LIMIT p_max_rows
  )
  SELECT JSON_ARRAYAGG(JSON_OBJECT('seq', expired.seq, 'destination', expired.destination))
  INTO v_events
  FROM expired;

  RETURN v_events;
END
//
GRANT EXECUTE ON FUNCTION outbox.find_failed TO outbox_cleanup
