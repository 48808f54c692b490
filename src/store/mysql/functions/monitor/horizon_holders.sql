-- Returns a JSON array of the transactions that have been open for at least p_min_seconds and can
-- prevent InnoDB from purging deleted queue rows. It never includes query text. The result is NULL
-- if there are none, or if this function's definer doesn't have the PROCESS privilege.
CREATE FUNCTION outbox.horizon_holders(p_min_seconds INT)
RETURNS JSON
READS SQL DATA
BEGIN
  DECLARE v_holders JSON;
  DECLARE access_denied CONDITION FOR 1227;
  DECLARE EXIT HANDLER FOR access_denied RETURN NULL;

  SELECT JSON_ARRAYAGG(JSON_OBJECT(
    -- A transaction without a thread is a prepared XA transaction that outlived its session.
    'kind', IF(trx.thread = 0, 'prepared-transaction', 'session'),
    'name', IF(trx.thread = 0, trx.id, trx.thread),
    'user', process.user,
    'seconds', trx.seconds
  ))
  INTO v_holders
  FROM (
    SELECT
      trx_id AS id,
      trx_mysql_thread_id AS thread,
      TIMESTAMPDIFF(SECOND, CONVERT_TZ(trx_started, 'SYSTEM', '+00:00'), UTC_TIMESTAMP()) AS seconds
    FROM information_schema.innodb_trx
    WHERE trx_mysql_thread_id <> CONNECTION_ID()
      -- Below REPEATABLE READ, a transaction holds a snapshot only while a statement is running.
      AND (trx_isolation_level IN ('REPEATABLE READ', 'SERIALIZABLE') OR trx_query IS NOT NULL)
  ) trx
  LEFT JOIN information_schema.processlist process
    ON process.id = trx.thread
  WHERE trx.seconds >= p_min_seconds;

  RETURN v_holders;
END
//
GRANT EXECUTE ON FUNCTION outbox.horizon_holders TO outbox_monitor, outbox_operator
