-- Unparks up to p_max_rows unrouted events so that reroute() checks their routes again. To unpark
-- all of them, specify NULL. The caller must have started a transaction.
CREATE PROCEDURE outbox.wake_unrouted(p_max_rows INT)
MODIFIES SQL DATA
BEGIN
  DECLARE c_unrouted VARCHAR(255) DEFAULT '';

  DECLARE v_max_rows INT DEFAULT COALESCE(p_max_rows, 2147483647);
  DECLARE v_parked JSON;

  CALL lock_destinations(JSON_ARRAY(c_unrouted));

  -- Queued events with an ordering key are never scheduled, so also include any that aren't due
  -- because the clock moved backward. If they waited here, later events with the same key would
  -- overtake them at the destination.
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

  -- Update by primary key to avoid gap locks.
  UPDATE JSON_TABLE(v_parked, '$[*]' COLUMNS (seq BIGINT PATH '$')) parked
  STRAIGHT_JOIN queue queued FORCE INDEX (PRIMARY)
    ON queued.seq = parked.seq
    AND queued.destination = c_unrouted
  SET queued.next_at = IF(queued.ordering_key IS NULL, queued.due_at, LEAST(queued.due_at, UTC_TIMESTAMP(3)));
END
