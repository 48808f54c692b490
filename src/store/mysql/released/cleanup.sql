-- Deletes events that left all of their queues longer ago than retention, with their receipts. Returns how many: repeat it until that is 0.
CREATE FUNCTION outbox.cleanup(p_retention_seconds BIGINT, p_max_rows INT) RETURNS INT MODIFIES SQL DATA
BEGIN
  DECLARE v_past DATETIME(3) DEFAULT UTC_TIMESTAMP(3) - INTERVAL p_retention_seconds SECOND;
  DECLARE v_count INT;
  DECLARE v_old JSON;
  CALL maintain();
  SELECT COUNT(DISTINCT c.event_id), JSON_ARRAYAGG(c.event_id) INTO v_count, v_old
    FROM (SELECT r.event_id FROM receipts r FORCE INDEX (receipts_at)
           WHERE r.at < v_past
             AND (SELECT COUNT(*) FROM queue q WHERE q.event_id = r.event_id) = 0   -- (as NOT EXISTS it may read the whole queue)
             AND (SELECT COUNT(*) FROM receipts l WHERE l.event_id = r.event_id AND l.at >= v_past) = 0
           ORDER BY r.at LIMIT p_max_rows) c;
  DELETE e FROM JSON_TABLE(v_old, '$[*]' COLUMNS (id CHAR(36) PATH '$')) c STRAIGHT_JOIN events e FORCE INDEX (PRIMARY) ON e.id = c.id;
  DELETE r FROM JSON_TABLE(v_old, '$[*]' COLUMNS (id CHAR(36) PATH '$')) c STRAIGHT_JOIN receipts r FORCE INDEX (PRIMARY) ON r.event_id = c.id;
  RETURN v_count;
END
//
GRANT EXECUTE ON FUNCTION outbox.cleanup TO outbox_cleanup
