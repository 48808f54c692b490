-- Measures the health of the queue's tables for `outbox doctor`. It is a function because a view would need the caller's
-- privilege to see the transactions of others.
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
    -- InnoDB cannot purge the rows that died after this transaction began, whichever database of the server it uses.
    'oldest_transaction_ms', (
      SELECT TIMESTAMPDIFF(MICROSECOND, CONVERT_TZ(MIN(x.trx_started), 'SYSTEM', '+00:00'), UTC_TIMESTAMP(6)) DIV 1000
      FROM information_schema.innodb_trx x
    ),
    -- This is the length of the server's history list: the changes that wait to be purged.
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
