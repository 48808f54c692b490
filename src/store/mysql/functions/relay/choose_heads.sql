-- Selects up to p_count due heads with the specified priority, excluding suspected poison events
-- and the events in p_in_flight, and appends their seq values to p_chosen. It examines p_window
-- events at each end of the queue and parks up to c_max_parked of them if they aren't heads. An
-- event without an ordering key counts as a head. For these terms and the optimizer hints, see
-- lease_events.sql.
--
-- Many of these events might be rejected for the same reason, so the selection is varied to keep
-- them from delaying a healthy event. The first few picks alternate between the newest event, the
-- rarest type and the oldest event, and the rest are random. The exception is first attempts while
-- the circuit is closed, which are selected newest first. In both cases, events with fewer failed
-- attempts count as newer.
--
-- The caller must hold the destination lock.
CREATE PROCEDURE outbox.choose_heads(
  p_destination VARCHAR(255),
  p_priority INT,
  p_count INT,
  p_window INT,
  p_in_flight JSON,
  INOUT p_chosen JSON
)
MODIFIES SQL DATA
search: BEGIN
  DECLARE c_from_each_end INT DEFAULT 2;
  DECLARE c_max_types INT DEFAULT 4;
  DECLARE c_last_rank INT DEFAULT 1000;
  -- Limits how long parking keeps the destination locked.
  DECLARE c_max_parked INT DEFAULT 2000;

  DECLARE v_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  DECLARE v_is_due, v_wants_newest BOOLEAN;
  DECLARE v_heads, v_followers JSON;

  SELECT p_count > 0 AND first_due_at(p_destination, p_priority, NULL) IS NOT NULL
  INTO v_is_due;

  IF NOT v_is_due THEN
    LEAVE search;
  END IF;

  SELECT p_priority = 0 AND circuit_state(failures, paused_until) = 'closed'
  INTO v_wants_newest
  FROM destinations
  WHERE name = p_destination;

  WITH in_flight AS (
    -- DISTINCT makes MySQL materialize and index the list.
    SELECT DISTINCT leased.seq
    FROM JSON_TABLE(p_in_flight, '$[*]' COLUMNS (seq BIGINT PATH '$')) leased
  ),
  both_ends AS (
    -- The index covers both searches, so they don't read table rows.
    (
      SELECT queued.seq
      FROM queue queued FORCE INDEX (queue_priority)
      WHERE queued.destination = p_destination
        AND queued.suspect = FALSE
        AND queued.priority = p_priority
        AND queued.next_at <= v_now
      ORDER BY queued.next_at, queued.seq
      LIMIT p_window
    )
    UNION
    (
      SELECT queued.seq
      FROM queue queued FORCE INDEX (queue_priority)
      WHERE queued.destination = p_destination
        AND queued.suspect = FALSE
        AND queued.priority = p_priority
        AND queued.next_at <= v_now
      ORDER BY queued.next_at DESC, queued.seq DESC
      LIMIT p_window
    )
  ),
  available AS (
    -- A checksum sorts much faster than the event type. A collision only makes two types count as
    -- one.
    SELECT
      queued.seq,
      queued.next_at,
      queued.tries,
      CRC32(queued.event_type) AS type_checksum,
      queued.ordering_key IS NULL OR queued.seq = (
        SELECT head.seq
        FROM queue head FORCE INDEX (queue_key)
        WHERE head.destination = p_destination
          AND head.ordering_key = queued.ordering_key
        ORDER BY head.destination, head.ordering_key, head.seq
        LIMIT 1
      ) AS is_head
    FROM both_ends
    STRAIGHT_JOIN queue queued FORCE INDEX (PRIMARY)
      ON queued.seq = both_ends.seq
      AND queued.destination = p_destination
    LEFT JOIN in_flight
      ON in_flight.seq = both_ends.seq
    WHERE in_flight.seq IS NULL
  ),
  heads AS (
    SELECT
      seq,
      ROW_NUMBER() OVER (ORDER BY tries, seq DESC) AS newest_rank,
      ROW_NUMBER() OVER (ORDER BY next_at, seq) AS oldest_rank,
      ROW_NUMBER() OVER (PARTITION BY type_checksum ORDER BY tries, seq DESC) AS rank_in_type,
      COUNT(*) OVER (PARTITION BY type_checksum) AS events_of_type
    FROM available
    WHERE is_head
  ),
  ranked AS (
    SELECT heads.*, ROW_NUMBER() OVER (ORDER BY rank_in_type, events_of_type, newest_rank) AS type_rank
    FROM heads
  ),
  chosen AS (
    SELECT seq
    FROM ranked
    ORDER BY
      IF(v_wants_newest, newest_rank, 0),
      -- Multiplying by three interleaves the three rankings.
      LEAST(
        IF(newest_rank <= c_from_each_end, 3 * newest_rank, c_last_rank),
        IF(rank_in_type = 1 AND type_rank <= c_max_types, 3 * type_rank + 1, c_last_rank),
        IF(oldest_rank <= c_from_each_end, 3 * oldest_rank + 2, c_last_rank)
      ),
      RAND()
    LIMIT p_count
  ),
  followers AS (
    SELECT seq
    FROM available
    WHERE NOT is_head
    LIMIT c_max_parked
  )
  SELECT (SELECT JSON_ARRAYAGG(seq) FROM chosen), (SELECT JSON_ARRAYAGG(seq) FROM followers)
  INTO v_heads, v_followers;

  SET p_chosen = JSON_MERGE_PRESERVE(p_chosen, COALESCE(v_heads, JSON_ARRAY()));

  IF v_followers IS NOT NULL THEN
    UPDATE JSON_TABLE(v_followers, '$[*]' COLUMNS (seq BIGINT PATH '$')) follower
    STRAIGHT_JOIN queue queued FORCE INDEX (PRIMARY)
      ON queued.seq = follower.seq
      AND queued.destination = p_destination
    SET queued.next_at = NULL;
  END IF;
END
