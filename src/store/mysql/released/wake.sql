-- Something of these keys is through (JSON list of {"destination", "key"}): of each the first event that is left may be claimed again.
-- Call it behind the doors.
CREATE PROCEDURE outbox.wake(p_keys JSON) MODIFIES SQL DATA
BEGIN
  DECLARE v_next JSON;
  SELECT JSON_ARRAYAGG(JSON_OBJECT('destination', k.destination, 'seq', n.seq)) INTO v_next
    FROM (SELECT DISTINCT t.* FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.destination',
            ordering_key VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.key')) t WHERE t.ordering_key IS NOT NULL) k
    JOIN LATERAL (SELECT w.seq, w.next_at, w.failed_at FROM queue w FORCE INDEX (queue_key)
                   WHERE w.destination = k.destination AND w.ordering_key = k.ordering_key
                   ORDER BY w.destination, w.ordering_key, w.seq LIMIT 1) n
   WHERE n.next_at IS NULL AND n.failed_at IS NULL;
  UPDATE JSON_TABLE(v_next, '$[*]' COLUMNS (destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.destination', seq BIGINT PATH '$.seq')) n
         STRAIGHT_JOIN queue q FORCE INDEX (PRIMARY) ON q.seq = n.seq AND q.destination = n.destination SET q.next_at = q.due_at;
END
