-- Events without a route go where the routes say now, at most 5,000 in a call. They keep their place (seq) and their age (due_at).
-- One that still has no route sleeps until the next configure(), so it is looked at once. Call it behind the door of ''.
CREATE PROCEDURE outbox.reroute() MODIFIES SQL DATA
BEGIN
  DECLARE v_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  DECLARE v_homeless, v_moves JSON;
  SELECT JSON_ARRAYAGG(JSON_OBJECT('seq', h.seq, 'id', h.event_id)) INTO v_homeless
    FROM (SELECT q.seq, q.event_id FROM queue q FORCE INDEX (queue_next)
           WHERE q.destination = '' AND q.suspect = FALSE AND q.next_at <= v_now ORDER BY q.next_at, q.seq LIMIT 5000) h;
  IF v_homeless IS NOT NULL THEN
    SELECT JSON_ARRAYAGG(JSON_OBJECT('seq', h.seq, 'name', d.destination, 'skips', d.skips)) INTO v_moves
      FROM JSON_TABLE(v_homeless, '$[*]' COLUMNS (seq BIGINT PATH '$.seq', id CHAR(36) PATH '$.id')) h
      STRAIGHT_JOIN destinations_of d ON d.event_id = h.id WHERE d.destination <> '';
    INSERT INTO queue (seq, event_id, destination, next_at, due_at, event_type, ordering_key, skips, bytes)
    SELECT q.seq, q.event_id, m.name, q.next_at, q.due_at, q.event_type, q.ordering_key, m.skips, q.bytes
      FROM JSON_TABLE(v_moves, '$[*]' COLUMNS (seq BIGINT PATH '$.seq', name VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.name', skips INT PATH '$.skips')) m
      STRAIGHT_JOIN queue q FORCE INDEX (PRIMARY) ON q.seq = m.seq AND q.destination = '' ON DUPLICATE KEY UPDATE seq = queue.seq;
    DELETE q FROM JSON_TABLE(v_moves, '$[*]' COLUMNS (seq BIGINT PATH '$.seq')) m
      STRAIGHT_JOIN queue q FORCE INDEX (PRIMARY) ON q.seq = m.seq AND q.destination = '';
    UPDATE JSON_TABLE(v_homeless, '$[*]' COLUMNS (seq BIGINT PATH '$.seq')) h
           STRAIGHT_JOIN queue q FORCE INDEX (PRIMARY) ON q.seq = h.seq AND q.destination = '' SET q.next_at = NULL;
  END IF;
END
