-- Writes down the destinations and routes of a deployment. p_destinations: JSON list of {"name", "target"}. p_routes: JSON list of
-- {"eventType" (a pattern of LIKE), "to" (list of names), "skips"}; the first that matches a type decides.
CREATE PROCEDURE outbox.configure(p_destinations LONGTEXT, p_routes LONGTEXT) MODIFIES SQL DATA
BEGIN
  DECLARE v_asleep JSON;
  UPDATE destinations d FORCE INDEX (PRIMARY) SET d.configured = FALSE;   -- all doors: a relay that reroutes meanwhile would miss the new routes
  INSERT INTO destinations (name, target)
  SELECT n.* FROM JSON_TABLE(p_destinations, '$[*]' COLUMNS (name VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.name', target VARCHAR(2000) PATH '$.target')) n
  ON DUPLICATE KEY UPDATE configured = TRUE, target = COALESCE(n.target, destinations.target);
  DELETE FROM routes;
  INSERT INTO routes (place, event_type, destination, skips)
  SELECT DISTINCT r.place, r.event_type, r.destination, r.skips
    FROM JSON_TABLE(p_routes, '$[*]' COLUMNS (place FOR ORDINALITY, event_type VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.eventType', skips BOOLEAN PATH '$.skips',
           NESTED PATH '$.to[*]' COLUMNS (destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$'))) r;
  SELECT JSON_ARRAYAGG(q.seq) INTO v_asleep   -- see reroute()
    FROM queue q FORCE INDEX (queue_next) WHERE q.destination = '' AND q.suspect = FALSE AND q.next_at IS NULL AND q.failed_at IS NULL;
  UPDATE JSON_TABLE(v_asleep, '$[*]' COLUMNS (seq BIGINT PATH '$')) s
         STRAIGHT_JOIN queue q FORCE INDEX (PRIMARY) ON q.seq = s.seq AND q.destination = '' SET q.next_at = q.due_at;
END
