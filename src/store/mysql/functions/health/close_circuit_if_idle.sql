-- Closes a half-open circuit if there are no events left to use as probes. Otherwise, the circuit
-- would remain half-open for as long as the destination is idle.
--
-- p_destinations is a JSON array of the destinations to check. The caller must hold their locks.
CREATE PROCEDURE outbox.close_circuit_if_idle(p_destinations JSON)
MODIFIES SQL DATA
BEGIN
  DECLARE v_idle JSON;

  -- Read first, then update by primary key. Searching in the UPDATE would lock queue rows.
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
