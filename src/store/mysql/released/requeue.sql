-- Puts events that are in the table already into queues once more, in the order given, behind what is there. p_events: JSON list of
-- {"id", "destination"}; where that is null they go where the routes say now. p_count: how many rows that made.
CREATE PROCEDURE outbox.requeue(p_events JSON, p_replay_id CHAR(36), p_again BOOLEAN, OUT p_count INT) MODIFIES SQL DATA
BEGIN
  DECLARE v_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  DECLARE v_rows JSON;
  SELECT COUNT(*), JSON_ARRAYAGG(JSON_OBJECT('nth', n.nth, 'id', n.id, 'destination', n.destination, 'skips', n.skips)) INTO p_count, v_rows
    FROM (SELECT MIN(i.nth) AS nth, i.id, COALESCE(i.destination, d.destination) AS destination, MIN(d.skips) AS skips
            FROM JSON_TABLE(p_events, '$[*]' COLUMNS (nth FOR ORDINALITY, id CHAR(36) PATH '$.id',
                   destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.destination')) i
            STRAIGHT_JOIN destinations_of d ON d.event_id = i.id GROUP BY 2, 3) n
   WHERE (SELECT COUNT(*) FROM queue q WHERE q.event_id = n.id AND q.destination = n.destination) = 0;
  INSERT INTO queue (event_id, destination, next_at, due_at, event_type, ordering_key, skips, bytes, replay_id, again)
  SELECT e.id, r.destination, GREATEST(v_now, COALESCE(e.available_at, v_now)), GREATEST(v_now, COALESCE(e.available_at, v_now)),
         e.event_type, IF(e.available_at > v_now, NULL, e.ordering_key), r.skips,
         300 + OCTET_LENGTH(CONCAT_WS('', e.event_type, e.aggregate_type, e.aggregate_id, e.ordering_key, e.headers))
             + IF(OCTET_LENGTH(e.payload) <= 48000, OCTET_LENGTH(e.payload), 0), p_replay_id, p_again
    FROM JSON_TABLE(v_rows, '$[*]' COLUMNS (nth INT PATH '$.nth', id CHAR(36) PATH '$.id',
           destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.destination', skips INT PATH '$.skips')) r
    STRAIGHT_JOIN events e FORCE INDEX (PRIMARY) ON e.id = r.id ORDER BY r.nth ON DUPLICATE KEY UPDATE seq = queue.seq;
END
