-- Discards those of p_events that failed more than p_retention_seconds ago, as an operator would, and returns their number.
--
-- p_events comes from find_failed(), in an earlier statement, because act() must take its destination locks before any read.
CREATE FUNCTION outbox.discard_failed_6e3e9c86(p_retention_seconds BIGINT, p_events LONGTEXT)
RETURNS INT
MODIFIES SQL DATA
BEGIN
  DECLARE v_until_ms BIGINT
    DEFAULT TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(3)) DIV 1000 - p_retention_seconds * 1000;
  DECLARE v_filter LONGTEXT DEFAULT JSON_OBJECT('status', 'failed', 'untilMs', v_until_ms);

  RETURN act_f77acaa9('discard', p_events, NULL, v_filter, 'cleanup', 'past failedRetentionDays', UUID());
END
//
GRANT EXECUTE ON FUNCTION outbox.discard_failed_6e3e9c86 TO outbox_cleanup
