-- Returns whether the current transaction may hand its events to Debezium.
--
-- Under SERIALIZABLE, every read would lock rows and gaps. Only the Performance Schema knows the level, because
-- @@transaction_isolation misses one that was set for a single transaction, as most drivers do.
--
-- MySQL writes an XA transaction to the binary log at XA PREPARE, so Debezium would publish its events even after XA ROLLBACK.
CREATE FUNCTION outbox.may_hand_over(p_generation VARCHAR(64))
RETURNS BOOLEAN
READS SQL DATA
BEGIN
  -- Ten seconds bound how long a snapshot can miss a pause or a replay. They also leave a long import to the relay: each event
  -- steps over the queue rows of its key that the transaction has deleted.
  DECLARE c_max_age_picoseconds BIGINT DEFAULT 10000000000000;

  DECLARE v_thread BIGINT UNSIGNED DEFAULT PS_CURRENT_THREAD_ID();
  DECLARE v_allowed BOOLEAN;
  DECLARE access_denied CONDITION FOR 1142;
  DECLARE table_newer_than_snapshot CONDITION FOR 1412;
  DECLARE EXIT HANDLER FOR access_denied, table_newer_than_snapshot RETURN FALSE;

  SELECT COUNT(*) > 0 AND logs_full_rows()
  INTO v_allowed
  FROM performance_schema.events_transactions_current own
  WHERE own.thread_id = v_thread
    AND own.state = 'ACTIVE'
    AND own.xa_state IS NULL
    AND own.isolation_level IN ('READ COMMITTED', 'REPEATABLE READ')
    AND own.timer_wait < c_max_age_picoseconds;

  -- The settings are stored after the trigger is created, so a snapshot that has them also has every event from before it.
  IF v_allowed THEN
    SELECT COUNT(*) > 0
    INTO v_allowed
    FROM debezium_destinations settings
    WHERE settings.generation = p_generation;
  END IF;

  RETURN v_allowed;
END
