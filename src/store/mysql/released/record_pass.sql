-- A sign of life: called when a pass begins (p_totals is null) and when it ends. Passes of the last week are kept.
CREATE FUNCTION outbox.record_pass(p_id VARCHAR(255), p_kind VARCHAR(20), p_version VARCHAR(255), p_totals LONGTEXT) RETURNS INT MODIFIES SQL DATA
BEGIN
  DECLARE v_old JSON;
  SELECT JSON_ARRAYAGG(p.id) INTO v_old FROM passes p WHERE p.kind = p_kind AND p.started_at < UTC_TIMESTAMP(3) - INTERVAL 7 DAY;
  DELETE p FROM JSON_TABLE(v_old, '$[*]' COLUMNS (id VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$')) o STRAIGHT_JOIN passes p FORCE INDEX (PRIMARY) ON p.id = o.id;
  INSERT INTO passes (id, kind, version) VALUES (p_id, p_kind, p_version)
  ON DUPLICATE KEY UPDATE totals = IF(ended_at IS NULL, p_totals, totals), ended_at = IF(ended_at IS NULL AND p_totals IS NOT NULL, UTC_TIMESTAMP(3), ended_at);
  RETURN 1;
END
//
GRANT EXECUTE ON FUNCTION outbox.record_pass TO outbox_relay, outbox_cleanup
