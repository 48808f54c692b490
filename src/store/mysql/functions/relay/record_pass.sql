-- Records the heartbeat for a relay or cleanup run. Each run calls this function at the start, with
-- p_totals set to NULL, and again if it finishes without an error. Helper relays don't call it.
CREATE FUNCTION outbox.record_pass(p_id VARCHAR(255), p_kind VARCHAR(20), p_version VARCHAR(255), p_totals LONGTEXT)
RETURNS INT
MODIFIES SQL DATA
BEGIN
  DECLARE c_retention_days INT DEFAULT 7;

  DECLARE v_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  DECLARE v_expired JSON;

  -- Read first, then delete by primary key. Searching in the DELETE would lock gaps that concurrent
  -- runs insert into.
  SELECT JSON_ARRAYAGG(pass.id)
  INTO v_expired
  FROM passes pass
  WHERE pass.kind = p_kind
    AND pass.started_at < v_now - INTERVAL c_retention_days DAY;

  DELETE pass
  FROM JSON_TABLE(v_expired, '$[*]' COLUMNS (id VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$')) expired
  STRAIGHT_JOIN passes pass FORCE INDEX (PRIMARY)
    ON pass.id = expired.id;

  -- MySQL assigns from left to right, so ended_at must come last.
  INSERT INTO passes (id, kind, version)
  VALUES (p_id, p_kind, p_version)
  ON DUPLICATE KEY UPDATE
    totals = IF(ended_at IS NULL, CAST(p_totals AS JSON), totals),
    ended_at = IF(ended_at IS NULL AND p_totals IS NOT NULL, v_now, ended_at);

  RETURN 1;
END
//
GRANT EXECUTE ON FUNCTION outbox.record_pass TO outbox_relay, outbox_cleanup
