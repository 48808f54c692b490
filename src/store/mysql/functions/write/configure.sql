-- Stores a deployment's destinations and routes. This procedure starts and commits its own
-- transaction.
--
-- p_destinations is a JSON array of {"name", "target"}. p_routes is a JSON array of {"eventType",
-- "to", "skips"}, where "eventType" is a LIKE pattern and "to" is an array of destination names.
-- Unless its writer specified a destination, an event uses the first route that matches its type.
--
-- An open SERIALIZABLE write transaction holds shared locks on the routes. Waiting for those locks
-- would block relays and other SERIALIZABLE writers, so this procedure polls for 5 seconds instead.
-- If the locks are still held, it waits for up to one more second and then fails with error 1205,
-- which the caller retries.
CREATE PROCEDURE outbox.configure(p_destinations LONGTEXT, p_routes LONGTEXT)
MODIFIES SQL DATA
BEGIN
  DECLARE c_poll_seconds DECIMAL(3, 2) DEFAULT 0.1;

  DECLARE v_polls_left INT DEFAULT 50;
  DECLARE v_session_timeout INT DEFAULT @@SESSION.innodb_lock_wait_timeout;
  DECLARE v_wanted, v_stored, v_locked JSON;
  DECLARE v_routes_differ, v_is_busy BOOLEAN;
  DECLARE lock_not_available CONDITION FOR 3572;
  DECLARE CONTINUE HANDLER FOR lock_not_available SET v_is_busy = TRUE;
  DECLARE EXIT HANDLER FOR SQLEXCEPTION
  BEGIN
    ROLLBACK;
    SET SESSION innodb_lock_wait_timeout = v_session_timeout;
    RESIGNAL;
  END;

  -- Collect the routes in a JSON object so that the comparison below doesn't depend on row order.
  SELECT JSON_OBJECTAGG(CONCAT(place, ' ', destination), JSON_ARRAY(place, event_type, destination, skips))
  INTO v_wanted
  FROM JSON_TABLE(p_routes, '$[*]' COLUMNS (
    place FOR ORDINALITY,
    event_type VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.eventType',
    skips BOOLEAN PATH '$.skips',
    NESTED PATH '$.to[*]' COLUMNS (destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$')
  )) given;

  REPEAT
    START TRANSACTION;

    -- This UPDATE also locks every destination. Without these locks, a concurrent reroute() would
    -- miss the new routes.
    UPDATE destinations FORCE INDEX (PRIMARY)
    SET configured = FALSE;

    SELECT JSON_OBJECTAGG(CONCAT(place, ' ', destination), JSON_ARRAY(place, event_type, destination, skips))
    INTO v_stored
    FROM routes;

    SET v_routes_differ = NOT (v_stored <=> v_wanted), v_is_busy = FALSE;
    IF v_routes_differ AND v_polls_left > 0 THEN
      SELECT JSON_ARRAYAGG(place)
      INTO v_locked
      FROM routes
      FOR UPDATE NOWAIT;
    END IF;

    IF v_is_busy THEN
      ROLLBACK;
      DO SLEEP(c_poll_seconds);
      SET v_polls_left = v_polls_left - 1;
    END IF;
  UNTIL NOT v_is_busy END REPEAT;

  IF v_routes_differ THEN
    SET SESSION innodb_lock_wait_timeout = 1;

    DELETE FROM routes;

    INSERT INTO routes (place, event_type, destination, skips)
    SELECT wanted.*
    FROM JSON_TABLE(v_wanted, '$.*' COLUMNS (
      place INT PATH '$[0]',
      event_type VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$[1]',
      destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$[2]',
      skips BOOLEAN PATH '$[3]'
    )) wanted;

    SET SESSION innodb_lock_wait_timeout = v_session_timeout;
  END IF;

  INSERT INTO destinations (name, target)
  SELECT given.*
  FROM JSON_TABLE(p_destinations, '$[*]' COLUMNS (
    name VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.name',
    target VARCHAR(2000) COLLATE utf8mb4_0900_bin PATH '$.target'
  )) given
  ON DUPLICATE KEY UPDATE configured = TRUE, target = COALESCE(given.target, destinations.target);

  CALL wake_unrouted(NULL);

  COMMIT;
END
