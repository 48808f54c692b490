-- Closes the half-open circuit of each of p_destinations (a JSON array of names) if its queue has no events left, because no
-- probe could ever close it. Call it under the destination locks.
CREATE PROCEDURE outbox.close_circuit_if_idle(p_destinations JSON)
MODIFIES SQL DATA
BEGIN
  DECLARE v_idle JSON;

  -- An UPDATE with this search would lock the queue. So read first, and update by primary key.
  SELECT JSON_ARRAYAGG(destination.name)
  INTO v_idle
  FROM destinations destination
  WHERE destination.name MEMBER OF (p_destinations)
    AND IF(
      circuit_state(destination.failures, destination.paused_until) = 'half_open',
      NOT has_events_to_send(destination.name) AND NOT has_due_events(destination.name, TRUE, NULL),
      FALSE
    );

  IF v_idle IS NOT NULL THEN
    UPDATE JSON_TABLE(v_idle, '$[*]' COLUMNS (name VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$')) idle
    STRAIGHT_JOIN destinations destination FORCE INDEX (PRIMARY)
      ON destination.name = idle.name
    SET destination.failures = 0,
        destination.rejections = 0;
  END IF;
END
