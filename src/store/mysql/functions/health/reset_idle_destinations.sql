-- Marks those of p_destinations (a JSON array of names) as up whose backoff is over, and that have no events left. No probe could
-- show that they are up again. Call it under the destination locks.
CREATE PROCEDURE outbox.reset_idle_destinations(p_destinations JSON)
MODIFIES SQL DATA
BEGIN
  DECLARE v_idle JSON;

  -- An UPDATE with this search would lock the queue. So read first, and update by primary key.
  SELECT JSON_ARRAYAGG(destination.name)
  INTO v_idle
  FROM destinations destination
  WHERE destination.name MEMBER OF (p_destinations)
    AND IF(
      destination_mode(destination.failures, destination.paused_until, destination.error_code) = 'probing',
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
