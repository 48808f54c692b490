-- Returns whether this server applies the changes of another one. It is false if this function's definer may not see that.
CREATE FUNCTION outbox.is_replica()
RETURNS BOOLEAN
READS SQL DATA
BEGIN
  DECLARE v_is_replica BOOLEAN;
  DECLARE access_denied CONDITION FOR 1142;
  DECLARE EXIT HANDLER FOR access_denied RETURN FALSE;

  -- This table is filled even if the Performance Schema is off. The primary of a group has an applier too.
  SELECT COUNT(*) > 0
  INTO v_is_replica
  FROM performance_schema.replication_applier_status applier
  WHERE applier.service_state = 'ON'
    AND applier.channel_name NOT IN ('group_replication_applier', 'group_replication_recovery');

  RETURN v_is_replica;
END
//
GRANT EXECUTE ON FUNCTION outbox.is_replica TO outbox_relay, outbox_cleanup, outbox_monitor, outbox_operator
