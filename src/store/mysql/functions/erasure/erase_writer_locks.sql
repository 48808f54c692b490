-- Scans one page of writer_locks and deletes the rows that contain the selector's value and aren't
-- used by any event. Sets p_held to the number of matching rows that writers are holding.
--
-- p_selector comes from read_selector(). p_after is the cursor. Specify NULL for the first call,
-- and repeat until it's NULL again.
CREATE PROCEDURE outbox.erase_writer_locks(p_selector JSON, INOUT p_after TEXT, OUT p_held INT)
MODIFIES SQL DATA
BEGIN
  DECLARE c_page_rows INT DEFAULT 100000;
  -- Treat both sigmas as equal, as contains_text() does.
  DECLARE c_final_sigma CHAR(1) DEFAULT CONVERT(x'CF82' USING utf8mb4);
  DECLARE c_sigma CHAR(1) DEFAULT CONVERT(x'CF83' USING utf8mb4);

  DECLARE v_value VARCHAR(255) DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_selector, '$.value'));
  DECLARE v_wanted VARCHAR(255) DEFAULT REPLACE(LOWER(v_value), c_final_sigma, c_sigma);
  DECLARE v_after INT DEFAULT COALESCE(p_after, -1);
  DECLARE v_last INT;
  DECLARE v_keys, v_taken, v_busy JSON;

  IF v_value IS NOT NULL THEN
    SELECT MAX(page_end.bucket)
    INTO v_last
    FROM (SELECT bucket FROM writer_locks WHERE bucket > v_after ORDER BY bucket LIMIT c_page_rows, 1) page_end;

    SELECT JSON_ARRAYAGG(JSON_ARRAY(kind, lock_key))
    INTO v_keys
    FROM writer_locks
    WHERE bucket > v_after
      AND bucket <= COALESCE(v_last, 1024)
      AND is_lock
      AND CASE
        WHEN LOCATE(v_wanted, REPLACE(LOWER(lock_key), c_final_sigma, c_sigma)) = 0 THEN FALSE
        WHEN kind = 'ordering' AND (SELECT 1 FROM events FORCE INDEX (events_key) WHERE ordering_key = lock_key LIMIT 1)
          THEN FALSE
        WHEN kind = 'idempotency' AND (SELECT 1 FROM events FORCE INDEX (events_idempotency_key) WHERE idempotency_key = lock_key)
          THEN FALSE
        ELSE redact(lock_key, p_selector) <> lock_key
      END;

    CALL take_writer_locks(v_keys, v_taken, v_busy);
    CALL delete_unused_locks(v_taken);
  END IF;

  SET p_held = COALESCE(JSON_LENGTH(v_busy), 0);
  SET p_after = v_last;
END
