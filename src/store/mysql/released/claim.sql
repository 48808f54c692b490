-- A relay claims events: from the queues of p_destinations (JSON list) that are not paused, at most p_rows and about p_bytes together.
-- If events are due with which 1 to p_crashes relays in a row ended, the claim brings some of these and nothing else, from no other
-- destination. Should they end this relay too, no innocent event is blamed.
-- The same token again, after a lost answer, returns the same events; the first p_rows of each queue, if the answer was too large.
-- Returns a JSON list of lists (id, destination, seq, attempts, tries, crashes, others_accepted, skips, replay_id, again, due_at_ms,
-- failures); the caller joins it with events.
CREATE FUNCTION outbox.claim(p_token CHAR(36), p_relay VARCHAR(255), p_destinations LONGTEXT, p_crashes INT, p_rows INT, p_bytes INT, p_lease_ms INT)
RETURNS JSON MODIFIES SQL DATA
BEGIN
  DECLARE v_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  DECLARE v_rows INT DEFAULT p_rows;    -- what there is still room for
  DECLARE v_bytes INT DEFAULT p_bytes;
  DECLARE v_name VARCHAR(255);
  DECLARE v_crashes, v_leases INT;
  DECLARE v_done BOOLEAN DEFAULT FALSE;
  DECLARE v_answer JSON;
  DECLARE queues CURSOR FOR
    SELECT d.name, s.crashes FROM destinations d JOIN (SELECT 0 AS crashes UNION SELECT p_crashes) s
     WHERE d.name MEMBER OF (p_destinations) AND d.paused_until <= v_now
       AND (SELECT q.bytes FROM queue q FORCE INDEX (queue_next)
             WHERE q.destination = d.name AND q.suspect = (s.crashes > 0) AND q.crashes <= s.crashes AND q.next_at <= v_now LIMIT 1) IS NOT NULL
     ORDER BY s.crashes DESC, (SELECT MAX(l.taken_at) FROM leases l WHERE l.destination = d.name), d.name;   -- they take turns
  DECLARE CONTINUE HANDLER FOR NOT FOUND SET v_done = TRUE;
  CALL doors(JSON_ARRAY_APPEND(p_destinations, '$', ''));

  SELECT COUNT(*) INTO v_leases FROM leases l WHERE l.token = p_token;
  IF v_leases > 0 THEN
    UPDATE leases l FORCE INDEX (leases_token)
       SET l.events = (SELECT JSON_ARRAYAGG(f.seq) FROM (SELECT e.seq FROM JSON_TABLE(l.events, '$[*]' COLUMNS (seq BIGINT PATH '$')) e ORDER BY e.seq LIMIT p_rows) f)
     WHERE l.token = p_token AND JSON_LENGTH(l.events) > p_rows;
  ELSE
    CALL reroute();
    CALL expire_leases(p_destinations);
    OPEN queues;
    FETCH queues INTO v_name, v_crashes;
    WHILE NOT v_done DO
      CALL take(p_token, p_relay, v_name, v_crashes, v_rows, v_bytes, p_lease_ms);
      IF v_rows <= 0 OR v_bytes <= 0 OR v_crashes > 0 AND v_rows < p_rows THEN
        SET v_done = TRUE;
      ELSE
        FETCH queues INTO v_name, v_crashes;
      END IF;
    END WHILE;
    CLOSE queues;
  END IF;

  SELECT JSON_ARRAYAGG(JSON_ARRAY(q.event_id, q.destination, q.seq, q.attempts, q.tries, q.crashes, COALESCE(d.accepted_at > q.tried_at, 0), q.skips,
           q.replay_id, q.again, TIMESTAMPDIFF(MICROSECOND, '1970-01-01', q.due_at) DIV 1000, d.failures)) INTO v_answer
    FROM leases l JOIN destinations d ON d.name = l.destination
    JOIN JSON_TABLE(l.events, '$[*]' COLUMNS (seq BIGINT PATH '$')) e
    STRAIGHT_JOIN queue q FORCE INDEX (PRIMARY) ON q.seq = e.seq AND q.destination = l.destination
   WHERE l.token = p_token;
  RETURN v_answer;
END
//
GRANT EXECUTE ON FUNCTION outbox.claim TO outbox_relay
