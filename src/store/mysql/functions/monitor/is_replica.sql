-- Returns whether this server is replicating from another server. Returns false if this function's
-- definer doesn't have permission to check.
CREATE FUNCTION outbox.is_replica()
RETURNS BOOLEAN
READS SQL DATA
BEGIN
  DECLARE v_is_replica BOOLEAN;
  DECLARE access_denied CONDITION FOR 1142;
  DECLARE EXIT HANDLER FOR access_denied RETURN FALSE;

  -- This table is populated even if the Performance Schema is disabled. Ignore the Group
  -- Replication channels because a group's primary also runs an applier.
  SELECT COUNT(*) > 0
  INTO v_is_replica
  FROM performance_schema.replication_applier_status applier
  WHERE applier.service_state = 'ON'
    AND applier.channel_name NOT IN ('group_replication_applier', 'group_replication_recovery');

  RETURN v_is_replica;
END
//
GRANT EXECUTE ON FUNCTION outbox.is_replica TO outbox_relay, outbox_cleanup, outbox_monitor, outbox_operator
