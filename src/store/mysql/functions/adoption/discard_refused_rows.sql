-- Deletes the refused rows listed in p_ids, a JSON array of IDs. Records the action in the audit
-- log and returns the number of deleted rows. Repeating a recorded p_request returns the earlier
-- result and has no effect.
CREATE FUNCTION outbox.discard_refused_rows(
  p_ids LONGTEXT,
  p_filter LONGTEXT,
  p_actor VARCHAR(255),
  p_reason LONGTEXT,
  p_request CHAR(36)
)
RETURNS INT
MODIFIES SQL DATA
BEGIN
  DECLARE v_index, v_count INT DEFAULT 0;
  DECLARE v_ids JSON DEFAULT p_ids;
  DECLARE v_id, v_audit_id BIGINT;
  DECLARE v_event_id CHAR(36);
  DECLARE v_earlier_result INT;

  -- Serialize discards so that a repeated request waits for the first attempt.
  CALL lock_history();
  SET v_earlier_result = done_before(p_request);
  IF v_earlier_result IS NOT NULL THEN
    RETURN v_earlier_result;
  END IF;

  -- Delete the rows one at a time. A single statement might scan the table, and its locks would
  -- block writers that need to insert into it.
  WHILE v_index < JSON_LENGTH(v_ids) DO
    SET v_id = JSON_EXTRACT(v_ids, CONCAT('$[', v_index, ']'));
    SET v_index = v_index + 1;

    SELECT MAX(event_id)
    INTO v_event_id
    FROM refused_rows
    WHERE id = v_id;

    DELETE FROM refused_rows
    WHERE id = v_id;

    IF ROW_COUNT() = 1 THEN
      IF v_audit_id IS NULL THEN
        INSERT INTO audit (actor, action, reason, filter, request, events)
        VALUES (p_actor, 'discard-refused', p_reason, p_filter, p_request, 0);
        SET v_audit_id = LAST_INSERT_ID();
      END IF;

      -- Ignore duplicates because two rows can have the same event ID.
      INSERT IGNORE INTO audit_events (event_id, act_id)
      VALUES (v_event_id, v_audit_id);
      SET v_count = v_count + 1;
    END IF;
  END WHILE;

  UPDATE audit
  SET events = v_count
  WHERE id = v_audit_id;

  RETURN v_count;
END
//
GRANT EXECUTE ON FUNCTION outbox.discard_refused_rows TO outbox_operator
