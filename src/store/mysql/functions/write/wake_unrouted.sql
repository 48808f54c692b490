-- Wakes p_max_rows unrouted events, or all if that is NULL, so that reroute() tries the routes again. Call it in a transaction.
CREATE PROCEDURE outbox.wake_unrouted(p_max_rows INT)
MODIFIES SQL DATA
BEGIN
  DECLARE c_unrouted VARCHAR(255) DEFAULT '';

  DECLARE v_max_rows INT DEFAULT COALESCE(p_max_rows, 2147483647);
  DECLARE v_parked JSON;

  CALL lock_destinations(JSON_ARRAY(c_unrouted));

  -- An event with an ordering key is never scheduled. If the clock has stepped back, it must not wait outside its new queue,
  -- where later events of its key would overtake it.
  WITH parked AS (
    SELECT seq
    FROM queue FORCE INDEX (queue_next)
    WHERE destination = c_unrouted
      AND suspect = FALSE
      AND (next_at IS NULL OR (ordering_key IS NOT NULL AND next_at > UTC_TIMESTAMP(3)))
      AND failed_at IS NULL
    LIMIT v_max_rows
  )
  SELECT JSON_ARRAYAGG(seq)
  INTO v_parked
  FROM parked;

  -- Updating by primary key locks no gap.
  UPDATE JSON_TABLE(v_parked, '$[*]' COLUMNS (seq BIGINT PATH '$')) parked
  STRAIGHT_JOIN queue queued FORCE INDEX (PRIMARY)
    ON queued.seq = parked.seq
    AND queued.destination = c_unrouted
  SET queued.next_at = IF(queued.ordering_key IS NULL, queued.due_at, LEAST(queued.due_at, UTC_TIMESTAMP(3)));
END
