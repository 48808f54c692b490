-- Parks up to p_count events that are queued behind an earlier event with the same ordering key,
-- which hides them from later scans. If p_keys isn't NULL, only events with a key in that JSON
-- array are parked.
--
-- The search is limited to the front of the queue, starting at p_from, or to the earliest due
-- suspects if p_max_crashes is positive. Without this limit, a blocked key with few events would
-- cause a scan of the whole backlog.
--
-- The caller must hold the destination lock. For the front, the other parameters and the optimizer
-- hints, see lease_events.sql.
CREATE PROCEDURE outbox.park_events(
  p_destination VARCHAR(255),
  p_max_crashes INT,
  p_from DATETIME(3),
  p_scan_rows INT,
  p_keys JSON,
  p_count INT,
  p_epoch VARCHAR(100),
  OUT p_parked INT
)
MODIFIES SQL DATA
BEGIN
  DECLARE v_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  DECLARE v_suspects BOOLEAN DEFAULT p_max_crashes > 0;
  DECLARE v_front_rows INT DEFAULT p_scan_rows + p_count;
  DECLARE v_followers JSON;

  -- Read first, then update by primary key. Searching in the UPDATE would lock gaps and wait for
  -- writers.
  WITH front AS (
    (
      SELECT /*+ NO_ICP(queued) */ queued.seq, queued.ordering_key
      FROM queue queued FORCE INDEX (queue_priority)
      WHERE NOT v_suspects
        AND queued.destination = p_destination
        AND queued.suspect = FALSE
        AND queued.priority = 0
        AND queued.next_at BETWEEN p_from AND v_now
      ORDER BY queued.next_at, queued.seq
      LIMIT v_front_rows
    )
    UNION ALL
    (
      SELECT /*+ NO_ICP(queued) */ queued.seq, queued.ordering_key
      FROM queue queued FORCE INDEX (queue_next)
      WHERE v_suspects
        AND queued.destination = p_destination
        AND queued.suspect = TRUE
        AND queued.crashes <= p_max_crashes
        AND queued.next_at <= v_now
      ORDER BY queued.next_at, queued.seq
      LIMIT v_front_rows
    )
  ),
  blocked AS (
    SELECT given.ordering_key
    FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (ordering_key VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$')) given
    UNION
    SELECT front.ordering_key
    FROM front
    WHERE p_keys IS NULL
      AND front.ordering_key IS NOT NULL
  ),
  heads AS (
    -- DISTINCT makes MySQL materialize and index the list.
    SELECT DISTINCT
      blocked.ordering_key,
      CAST(IF(
        p_epoch IS NULL,
        (
          SELECT head.seq
          FROM queue head FORCE INDEX (queue_key)
          WHERE head.destination = p_destination
            AND head.ordering_key = blocked.ordering_key
          ORDER BY head.destination, head.ordering_key, head.seq
          LIMIT 1
        ),
        JSON_EXTRACT(
          events_of_key(p_destination, blocked.ordering_key, key_floor(p_destination, blocked.ordering_key, p_epoch), 1),
          '$[0]'
        )
      ) AS SIGNED) AS seq
    FROM blocked
  ),
  followers AS (
    SELECT front.seq
    FROM front
    STRAIGHT_JOIN heads
      ON heads.ordering_key = front.ordering_key
    WHERE front.seq > heads.seq
    LIMIT p_count
  )
  SELECT JSON_ARRAYAGG(followers.seq), COUNT(*)
  INTO v_followers, p_parked
  FROM followers;

  UPDATE JSON_TABLE(v_followers, '$[*]' COLUMNS (seq BIGINT PATH '$')) follower
  STRAIGHT_JOIN queue queued FORCE INDEX (PRIMARY)
    ON queued.seq = follower.seq
    AND queued.destination = p_destination
  SET queued.next_at = NULL;
END
