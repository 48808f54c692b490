-- Measures the health of the queue's tables for `outbox doctor`. This is a function because a view
-- would require the caller to have permission to see other users' transactions.
CREATE FUNCTION outbox.table_health()
RETURNS JSON
READS SQL DATA
BEGIN
  DECLARE v_answer JSON;

  SELECT JSON_OBJECT(
    'trigger_on', (
      SELECT COUNT(*) > 0
      FROM information_schema.triggers t
      WHERE t.event_object_schema = 'outbox'
        AND t.event_object_table = 'events'
        AND t.trigger_name LIKE 'enqueue%'
    ),
    -- The oldest transaction can prevent InnoDB from purging rows deleted after it started, even if
    -- it uses another database on the server.
    'oldest_transaction_ms', (
      SELECT TIMESTAMPDIFF(MICROSECOND, CONVERT_TZ(MIN(x.trx_started), 'SYSTEM', '+00:00'), UTC_TIMESTAMP(6)) DIV 1000
      FROM information_schema.innodb_trx x
    ),
    -- The server's history list length, which counts the changes waiting to be purged.
    'dead_rows', (
      SELECT m.count
      FROM information_schema.innodb_metrics m
      WHERE m.name = 'trx_rseg_history_len'
    )
  )
  INTO v_answer;

  RETURN v_answer;
END
//
GRANT EXECUTE ON FUNCTION outbox.table_health TO outbox_operator
