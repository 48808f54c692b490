-- Leases that are over: their relays ended without a word, and one of these events may be why. So they are suspects from now on, and
-- are put off: 5 s, then a minute, then twice as long each time, an hour at most. Nothing is counted if the database itself was down.
-- Call it behind the doors.
CREATE PROCEDURE outbox.expire_leases(p_destinations JSON) MODIFIES SQL DATA
BEGIN
  DECLARE v_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  DECLARE v_over, v_held JSON;
  SELECT JSON_ARRAYAGG(JSON_OBJECT('destination', l.destination, 'token', l.token)) INTO v_over
    FROM leases l WHERE l.until <= v_now AND l.destination MEMBER OF (p_destinations);
  IF v_over IS NOT NULL THEN
    SELECT JSON_ARRAYAGG(JSON_OBJECT('seq', q.seq, 'destination', q.destination, 'crashes', q.crashes + 1, 'seconds',
             IF(q.crashes = 0, 5, 60 * LEAST(60, POW(2, LEAST(q.crashes, 9) - 1))))) INTO v_held
      FROM performance_schema.global_status s
      JOIN leases l ON l.until <= v_now AND l.destination MEMBER OF (p_destinations) AND l.taken_at > v_now - INTERVAL s.VARIABLE_VALUE SECOND
      JOIN JSON_TABLE(l.events, '$[*]' COLUMNS (seq BIGINT PATH '$')) e
      STRAIGHT_JOIN queue q FORCE INDEX (PRIMARY) ON q.seq = e.seq AND q.destination = l.destination
     WHERE s.VARIABLE_NAME = 'Uptime';
    UPDATE JSON_TABLE(v_held, '$[*]' COLUMNS (seq BIGINT PATH '$.seq', destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.destination',
             crashes INT PATH '$.crashes', seconds INT PATH '$.seconds')) h
           STRAIGHT_JOIN queue q FORCE INDEX (PRIMARY) ON q.seq = h.seq AND q.destination = h.destination
       SET q.crashes = h.crashes, q.next_at = IF(q.next_at IS NULL, NULL, v_now + INTERVAL h.seconds SECOND);
    DELETE l FROM JSON_TABLE(v_over, '$[*]' COLUMNS (destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.destination', token CHAR(36) PATH '$.token')) o
      STRAIGHT_JOIN leases l FORCE INDEX (PRIMARY) ON l.destination = o.destination AND l.token = o.token;
  END IF;
END
