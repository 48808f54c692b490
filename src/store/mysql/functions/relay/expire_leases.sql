-- Deletes the expired leases for p_destinations, a JSON array of names. Any event that's still in
-- an expired lease might have crashed its relay, so it becomes a suspected poison event (a
-- suspect), unless the database restarted after the lease was taken. The caller, claim(), holds the
-- destination locks.
--
-- Rows are read first and then changed by primary key. Searching in the UPDATE or DELETE would lock
-- gaps and other destinations' leases.
CREATE PROCEDURE outbox.expire_leases(p_destinations JSON)
MODIFIES SQL DATA
BEGIN
  -- Most suspects are harmless, so the first two crashes don't delay an event. The delay is one
  -- minute after the third crash and doubles with each further crash, up to this limit.
  DECLARE c_max_delay_minutes INT DEFAULT 60;

  DECLARE v_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  DECLARE v_server_started_at DATETIME(3);
  DECLARE v_expired, v_suspects JSON;

  SELECT JSON_ARRAYAGG(JSON_OBJECT('destination', lease.destination, 'token', lease.token))
  INTO v_expired
  FROM leases lease
  WHERE lease.until <= v_now
    AND lease.destination MEMBER OF (p_destinations);

  IF v_expired IS NOT NULL THEN
    SELECT v_now - INTERVAL MAX(server.variable_value) SECOND
    INTO v_server_started_at
    FROM performance_schema.global_status server
    WHERE server.variable_name = 'Uptime';

    SELECT JSON_ARRAYAGG(JSON_OBJECT(
      'seq', queued.seq,
      'destination', queued.destination,
      'crashes', queued.crashes + 1,
      'delay_seconds', CASE
        WHEN queued.crashes < 2 THEN 0
        ELSE 60 * LEAST(c_max_delay_minutes, POW(2, LEAST(queued.crashes, 9) - 2))
      END
    ))
    INTO v_suspects
    FROM leases lease
    CROSS JOIN JSON_TABLE(lease.events, '$[*]' COLUMNS (seq BIGINT PATH '$')) leased
    STRAIGHT_JOIN queue queued FORCE INDEX (PRIMARY)
      ON queued.seq = leased.seq
      AND queued.destination = lease.destination
    WHERE lease.until <= v_now
      AND lease.destination MEMBER OF (p_destinations)
      -- Don't count a crash if the database restarted after the lease was taken.
      AND lease.taken_at > v_server_started_at;

    UPDATE JSON_TABLE(v_suspects, '$[*]' COLUMNS (
      seq BIGINT PATH '$.seq',
      destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.destination',
      crashes INT PATH '$.crashes',
      delay_seconds INT PATH '$.delay_seconds'
    )) suspect
    STRAIGHT_JOIN queue queued FORCE INDEX (PRIMARY)
      ON queued.seq = suspect.seq
      AND queued.destination = suspect.destination
    SET queued.crashes = suspect.crashes,
        -- Leave parked events parked.
        queued.next_at = IF(queued.next_at IS NULL, NULL, v_now + INTERVAL suspect.delay_seconds SECOND);

    DELETE lease
    FROM JSON_TABLE(v_expired, '$[*]' COLUMNS (
      destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.destination',
      token CHAR(36) COLLATE utf8mb4_0900_bin PATH '$.token'
    )) expired
    STRAIGHT_JOIN leases lease FORCE INDEX (PRIMARY)
      ON lease.destination = expired.destination
      AND lease.token = expired.token;
  END IF;
END
