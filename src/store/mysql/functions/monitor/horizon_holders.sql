-- Lists the oldest snapshots as a JSON array: the transactions that have kept InnoDB from purging the queue's deleted rows for
-- p_min_seconds. It never returns the text of a query. The result is null if there are none, or if this function's definer lacks
-- the privilege PROCESS.
CREATE FUNCTION outbox.horizon_holders(p_min_seconds INT)
RETURNS JSON
READS SQL DATA
BEGIN
  DECLARE v_holders JSON;
  DECLARE access_denied CONDITION FOR 1227;
  DECLARE EXIT HANDLER FOR access_denied RETURN NULL;

  SELECT JSON_ARRAYAGG(JSON_OBJECT(
    -- A prepared XA transaction outlives its session.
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
      -- Below REPEATABLE READ, a snapshot ends with its statement.
      AND (trx_isolation_level IN ('REPEATABLE READ', 'SERIALIZABLE') OR trx_query IS NOT NULL)
  ) trx
  LEFT JOIN information_schema.processlist process
    ON process.id = trx.thread
  WHERE trx.seconds >= p_min_seconds;

  RETURN v_holders;
END
//
GRANT EXECUTE ON FUNCTION outbox.horizon_holders TO outbox_monitor, outbox_operator
