-- Leases the next events of one queue to a relay, for p_lease_ms. p_rows and p_bytes: what there is room for, and afterwards what is left.
-- Call it behind the door.
--
-- The rule of order: of a key only the first event may go, and it takes those behind it along, up to twenty. One that is due without
-- being the first sleeps (next_at is null), until wake() finds that it is the first. So a key that is held up costs nothing.
--
-- The rule of company: suspects (p_crashes: with so many crashes at most; 0: none) come twenty at a time after the first relay that ended with them,
-- and one at a time after the second. So it is found out which one it is.
CREATE PROCEDURE outbox.take(p_token CHAR(36), p_relay VARCHAR(255), p_destination VARCHAR(255), p_crashes INT, INOUT p_rows INT, INOUT p_bytes INT,
                             p_lease_ms INT) MODIFIES SQL DATA
BEGIN
  DECLARE v_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  DECLARE v_until DATETIME(3) DEFAULT v_now + INTERVAL p_lease_ms * 1000 MICROSECOND;
  DECLARE v_failures, v_look, v_round, v_bytes INT DEFAULT 0;
  DECLARE v_leased, v_go, v_new, v_sleep JSON;
  DECLARE v_blocked JSON DEFAULT JSON_ARRAY();   -- keys whose first event is not due
  SELECT MAX(d.failures) INTO v_failures FROM destinations d WHERE d.name = p_destination;
  SELECT JSON_ARRAYAGG(e.seq) INTO v_leased
    FROM leases l JOIN JSON_TABLE(l.events, '$[*]' COLUMNS (seq BIGINT PATH '$')) e WHERE l.destination = p_destination;
  SET v_look = p_rows + COALESCE(JSON_LENGTH(v_leased), 0);
  REPEAT
    WITH
    leased AS (SELECT DISTINCT h.seq FROM JSON_TABLE(v_leased, '$[*]' COLUMNS (seq BIGINT PATH '$')) h),
    due AS (         -- what is due and not leased, and the first event of its key, which may be another one
      SELECT d.*, COALESCE((SELECT b.seq FROM queue b FORCE INDEX (queue_key) WHERE b.destination = p_destination AND b.ordering_key = d.ordering_key
                             ORDER BY b.destination, b.ordering_key, b.seq LIMIT 1), d.seq) AS first_seq
        FROM (SELECT q.seq, q.next_at, q.ordering_key, q.bytes, q.crashes, q.tries FROM queue q FORCE INDEX (queue_next)
               WHERE q.destination = p_destination AND q.suspect = (p_crashes > 0) AND q.crashes <= p_crashes AND q.next_at <= v_now
                 AND (v_round = 0 OR q.ordering_key IS NULL OR NOT q.ordering_key MEMBER OF (v_blocked)) ORDER BY q.next_at, q.seq LIMIT v_look) d
        LEFT JOIN leased h ON h.seq = d.seq WHERE h.seq IS NULL),
    heads AS (       -- the first of each key. A destination that was down is tried with the event that was refused least
      SELECT d.*, ROW_NUMBER() OVER (ORDER BY IF(v_failures > 0, d.tries, 0), d.next_at, d.seq) AS nth FROM due d WHERE d.first_seq = d.seq),
    train AS (       -- and behind it the others (not sorted once more: MySQL would read what is behind all of them)
      SELECT h.nth, COALESCE(t.seq, h.seq) AS seq, COALESCE(t.bytes, h.bytes) AS bytes, COALESCE(t.crashes, h.crashes) AS crashes, COALESCE(t.may_go, TRUE) AS may_go
        FROM (SELECT * FROM heads ORDER BY nth LIMIT p_rows) h
        LEFT JOIN LATERAL (
          SELECT f.seq, f.bytes, f.crashes, f.failed_at IS NULL AND f.suspect = (p_crashes > 0) AND (f.next_at <= v_now OR f.next_at IS NULL) AS may_go
            FROM queue f FORCE INDEX (queue_key) WHERE f.destination = p_destination AND f.ordering_key = h.ordering_key AND f.seq >= h.seq
           ORDER BY f.destination, f.ordering_key, f.seq LIMIT 20) t ON TRUE
       LIMIT p_rows),
    company AS (     -- with each event the sum, and the worst, of all up to it
      SELECT t.seq, t.bytes, ROW_NUMBER() OVER so_far AS place, SUM(t.bytes) OVER so_far AS sum_bytes, MAX(t.crashes) OVER so_far AS crashes,
             MIN(t.may_go AND h.seq IS NULL) OVER (PARTITION BY t.nth ORDER BY t.seq ROWS UNBOUNDED PRECEDING) AS may_go
        FROM train t LEFT JOIN leased h ON h.seq = t.seq WINDOW so_far AS (ORDER BY t.nth, t.seq ROWS UNBOUNDED PRECEDING))
    SELECT JSON_ARRAYAGG(c.seq), SUM(c.bytes), (SELECT JSON_ARRAYAGG(b.ordering_key) FROM (SELECT DISTINCT d.ordering_key FROM due d LEFT JOIN due f ON f.seq = d.first_seq WHERE f.seq IS NULL) b)
      INTO v_go, v_bytes, v_new
      FROM company c
     WHERE c.may_go AND (c.place = 1 OR c.sum_bytes <= p_bytes AND c.place <= CASE c.crashes WHEN 0 THEN p_rows WHEN 1 THEN 20 ELSE 1 END)
       AND (v_failures = 0 OR c.place = 1);
    SET v_blocked = JSON_MERGE_PRESERVE(v_blocked, COALESCE(v_new, JSON_ARRAY())), v_round = v_round + 1;
  UNTIL v_go IS NOT NULL OR v_new IS NULL OR v_round = 100 END REPEAT;   -- all of them are blocked: look behind them

  IF JSON_LENGTH(v_blocked) > 0 THEN   -- they fall asleep, so many at a time that nobody else waits for long
    SELECT JSON_ARRAYAGG(s.seq) INTO v_sleep
      FROM (SELECT q.seq FROM queue q FORCE INDEX (queue_next)
             WHERE q.destination = p_destination AND q.suspect = (p_crashes > 0) AND q.next_at <= v_now AND q.ordering_key MEMBER OF (v_blocked)
               AND q.seq > (SELECT b.seq FROM queue b FORCE INDEX (queue_key) WHERE b.destination = p_destination AND b.ordering_key = q.ordering_key
                             ORDER BY b.destination, b.ordering_key, b.seq LIMIT 1)
             ORDER BY q.next_at, q.seq LIMIT 2000) s;
    UPDATE JSON_TABLE(v_sleep, '$[*]' COLUMNS (seq BIGINT PATH '$')) s
           STRAIGHT_JOIN queue q FORCE INDEX (PRIMARY) ON q.seq = s.seq AND q.destination = p_destination SET q.next_at = NULL;
  END IF;

  IF v_go IS NOT NULL THEN
    INSERT INTO leases (destination, token, relay, taken_at, until, events) VALUES (p_destination, p_token, p_relay, v_now, v_until, v_go);
    -- it was down: this event tries it, and everybody else waits for the outcome
    UPDATE destinations d SET d.paused_until = v_until WHERE d.name = p_destination AND v_failures > 0;
    SET p_rows = p_rows - JSON_LENGTH(v_go), p_bytes = p_bytes - v_bytes;
  END IF;
END
