-- Records the heartbeat of a relay or cleanup pass. It is called when the pass begins (p_totals is NULL) and when it ends.
CREATE FUNCTION outbox.record_pass(p_id VARCHAR(255), p_kind VARCHAR(20), p_version VARCHAR(255), p_totals LONGTEXT)
RETURNS INT
MODIFIES SQL DATA
BEGIN
  DECLARE c_retention_days INT DEFAULT 7;

  DECLARE v_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  DECLARE v_expired JSON;

  -- A DELETE with this search would lock gaps, in which concurrent passes insert. So read first, and delete by primary key.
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
