-- Applies an operator's action to one consumer's events, and records it in the audit log. Repeating
-- a recorded p_request has no effect. The audit entry lists the events that changed.
--
-- p_action is consumer-discard, consumer-reopen or consumer-retry. A retry happens in SQS, so it
-- has no events. p_ids is a JSON array, and p_filter describes the operator's selection.
--
-- The procedure stops at the first event that a handler holds for two seconds, and keeps its
-- earlier changes. It uses READ COMMITTED because a gap lock would block the consumer's other events.
CREATE PROCEDURE outbox.act_for_consumer(
  p_action VARCHAR(20),
  p_consumer VARCHAR(255),
  p_ids LONGTEXT,
  p_filter LONGTEXT,
  p_actor VARCHAR(255),
  p_reason LONGTEXT,
  p_request CHAR(36)
)
MODIFIES SQL DATA
BEGIN
  DECLARE v_session_wait_seconds BIGINT DEFAULT @@session.innodb_lock_wait_timeout;
  DECLARE v_is_named BOOLEAN DEFAULT JSON_CONTAINS_PATH(p_filter, 'one', '$.ids');
  DECLARE v_ids JSON DEFAULT p_ids;
  DECLARE v_index, v_changed INT DEFAULT 0;
  DECLARE v_audit_id BIGINT;
  DECLARE v_id CHAR(36);
  DECLARE v_is_changed BOOLEAN;

  DECLARE duplicate_key CONDITION FOR 1062;
  DECLARE lock_wait_timeout CONDITION FOR 1205;
  DECLARE EXIT HANDLER FOR SQLEXCEPTION
  BEGIN
    ROLLBACK;
    SET SESSION innodb_lock_wait_timeout = v_session_wait_seconds;
    RESIGNAL;
  END;

  IF p_action NOT IN ('consumer-discard', 'consumer-reopen', 'consumer-retry') THEN
    DO refuse(CONCAT('unknown action ', p_action));
  END IF;

  SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
  START TRANSACTION;

  -- Insert the entry first so that a repeated call waits for the earlier one.
  BEGIN
    DECLARE EXIT HANDLER FOR duplicate_key BEGIN END;
    INSERT INTO audit (actor, action, reason, filter, request, events)
    VALUES (p_actor, p_action, p_reason, p_filter, p_request, 0);
    SET v_audit_id = LAST_INSERT_ID();
  END;

  SET SESSION innodb_lock_wait_timeout = 2;
  BEGIN
    -- This fails if the server has rolled back the whole transaction, as innodb_rollback_on_timeout does.
    DECLARE EXIT HANDLER FOR lock_wait_timeout ROLLBACK TO SAVEPOINT before_event;

    WHILE v_audit_id IS NOT NULL AND v_index < JSON_LENGTH(v_ids) DO
      SET v_id = JSON_UNQUOTE(JSON_EXTRACT(v_ids, CONCAT('$[', v_index, ']')));
      SAVEPOINT before_event;

      IF p_action = 'consumer-discard' THEN
        CALL skip_event(p_consumer, v_id, v_is_named, v_is_changed);
      ELSEIF p_action = 'consumer-reopen' THEN
        CALL reopen_event(p_consumer, v_id, v_is_changed);
      END IF;

      IF v_is_changed THEN
        INSERT INTO audit_events (event_id, act_id) VALUES (v_id, v_audit_id);
        SET v_changed = v_changed + 1;
      END IF;
      SET v_index = v_index + 1;
    END WHILE;
  END;
  SET SESSION innodb_lock_wait_timeout = v_session_wait_seconds;

  IF v_audit_id IS NOT NULL AND (p_action = 'consumer-retry' OR v_changed > 0) THEN
    UPDATE audit SET events = v_changed WHERE id = v_audit_id;
    COMMIT;
  ELSE
    ROLLBACK;
  END IF;
END
//
GRANT EXECUTE ON PROCEDURE outbox.act_for_consumer TO outbox_operator
