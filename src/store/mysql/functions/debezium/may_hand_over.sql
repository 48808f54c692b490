-- Returns whether the current transaction can hand its events over to Debezium.
--
-- SERIALIZABLE transactions are excluded because every read would lock rows and gaps. The isolation
-- level comes from the Performance Schema because @@transaction_isolation doesn't reflect a level
-- set for a single transaction, which is how most drivers set it.
--
-- XA transactions are also excluded. MySQL writes them to the binary log at XA PREPARE, so Debezium
-- would publish their events even after XA ROLLBACK.
CREATE FUNCTION outbox.may_hand_over(p_generation VARCHAR(64))
RETURNS BOOLEAN
READS SQL DATA
BEGIN
  -- Stop handing over when the transaction is ten seconds old. This limits how long its snapshot
  -- can miss a pause or a replay, and leaves the rest of a long import to the relay. The import
  -- would otherwise keep slowing down because check_key_idle() scans the queue rows that this
  -- transaction deleted for the same key.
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

  -- Check that the snapshot includes this generation's settings. They're stored after the trigger
  -- is created, so such a snapshot also includes every event written before the trigger existed.
  IF v_allowed THEN
    SELECT COUNT(*) > 0
    INTO v_allowed
    FROM debezium_destinations settings
    WHERE settings.generation = p_generation;
  END IF;

  RETURN v_allowed;
END
