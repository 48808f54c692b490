-- Discards the events in p_events that failed more than p_retention_seconds ago, using the same
-- action as an operator. Returns the number of discarded events.
--
-- p_events comes from find_failed(). That call must be a separate statement because act() has to
-- lock the destinations before anything is read.
CREATE FUNCTION outbox.discard_failed(p_retention_seconds BIGINT, p_events LONGTEXT)
RETURNS INT
MODIFIES SQL DATA
BEGIN
  DECLARE v_until_ms BIGINT
    DEFAULT TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(3)) DIV 1000 - p_retention_seconds * 1000;
  DECLARE v_filter LONGTEXT DEFAULT JSON_OBJECT('status', 'failed', 'untilMs', v_until_ms);

  RETURN act('discard', p_events, NULL, v_filter, 'cleanup', 'past failedRetentionDays', UUID());
END
//
GRANT EXECUTE ON FUNCTION outbox.discard_failed TO outbox_cleanup
