-- Leases the next events of one queue, and subtracts them from p_rows_left and p_bytes_left. Call it under the destination lock.
--
-- Order: only the first event of a key, its head, can be claimed, together with a run of the events directly behind it. Events
-- whose head is not available are parked (next_at is NULL) until wake() finds them first, so a blocked key costs nothing.
--
-- Rejections: the scan of the queue sees neither events that were rejected nor those that an operator has sent. They are chosen
-- by choose_out_of_turn(), and so are the probes after a pause. claim.sql describes p_limits.
--
-- Suspects: with p_max_crashes above 0 it takes only events that were in flight when a relay crashed. They go in small groups
-- after one crash and alone after two, which isolates a poison event.
--
-- A queue's statistics are always stale, so each read of it names its index. ORDER BY lists all columns of queue_key, because
-- MySQL would otherwise read and sort all events of the key.
CREATE PROCEDURE outbox.take(
  p_token CHAR(36),
  p_relay VARCHAR(255),
  p_destination VARCHAR(255),
  p_max_crashes INT,
  INOUT p_rows_left INT,
  INOUT p_bytes_left INT,
  p_lease_ms INT,
  p_limits JSON
)
MODIFIES SQL DATA
taking: BEGIN
  -- The keys of a claim share its rows. Short runs of many keys fill parallel requests, and long runs of few keys save claims.
  DECLARE c_min_run_length INT DEFAULT 5;
  DECLARE c_max_run_length INT DEFAULT 100;
  DECLARE c_max_rows_after_one_crash INT DEFAULT 20;
  -- These two bound the time for which the destination lock is held.
  DECLARE c_max_rounds INT DEFAULT 100;
  DECLARE c_max_parked_rows INT DEFAULT 2000;
  -- A claim may use up the rate of this much time to come, so that nothing is lost between two claims.
  DECLARE c_rate_advance_us INT DEFAULT 150000;
  DECLARE c_retry_share DECIMAL(3, 2) DEFAULT 0.25;

  DECLARE v_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  DECLARE v_lease_ms INT DEFAULT p_lease_ms + COALESCE(JSON_UNQUOTE(JSON_EXTRACT(p_limits, '$.extraLeaseMs')), 0);
  DECLARE v_lease_until DATETIME(3) DEFAULT v_now + INTERVAL v_lease_ms * 1000 MICROSECOND;
  DECLARE v_max_per_second INT DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_limits, '$.maxPerSecond'));
  DECLARE v_retries INT DEFAULT COALESCE(JSON_UNQUOTE(JSON_EXTRACT(p_limits, '$.maxRetries')), p_rows_left);
  DECLARE v_heads_only BOOLEAN DEFAULT JSON_CONTAINS(p_limits, '{"headsOnly": true}');
  DECLARE v_rows INT DEFAULT p_rows_left;
  DECLARE v_suspects BOOLEAN DEFAULT p_max_crashes > 0;
  DECLARE v_is_probe, v_unavailable, v_was_rate_limited BOOLEAN;
  DECLARE v_recovered_at DATETIME(3);
  DECLARE v_rate_from DATETIME(6);
  DECLARE v_horizon BIGINT;
  DECLARE v_scan_rows, v_front_rows, v_run_length, v_round, v_taken_bytes INT DEFAULT 0;
  DECLARE v_in_flight, v_taken, v_newly_blocked_keys, v_followers JSON;
  DECLARE v_blocked_keys, v_out_of_turn JSON DEFAULT JSON_ARRAY();

  SELECT failures > 0, unavailable, recovered_at, max_per_second IS NOT NULL, GREATEST(rate_used_until, v_now)
  INTO v_is_probe, v_unavailable, v_recovered_at, v_was_rate_limited, v_rate_from
  FROM destinations
  WHERE name = p_destination;

  -- Each event uses up an equal part of a second. The row remembers when the last of these parts ends.
  IF v_max_per_second IS NOT NULL THEN
    SET v_rows = LEAST(
      p_rows_left,
      1 + FLOOR(v_max_per_second * (c_rate_advance_us - TIMESTAMPDIFF(MICROSECOND, v_now, v_rate_from)) / 1000000)
    );
    IF v_rows <= 0 THEN
      LEAVE taking;
    END IF;

    -- Retries get only a share of the rate while others wait. Rounding at random keeps that share in claims of a single event.
    SELECT IF(has_due_priority(p_destination, 0), LEAST(v_retries, FLOOR(v_rows * c_retry_share + RAND())), v_retries)
    INTO v_retries;
  END IF;

  SELECT JSON_ARRAYAGG(leased.seq)
  INTO v_in_flight
  FROM leases lease
  CROSS JOIN JSON_TABLE(lease.events, '$[*]' COLUMNS (seq BIGINT PATH '$')) leased
  WHERE lease.destination = p_destination;

  IF NOT v_suspects THEN
    CALL choose_out_of_turn(p_destination, v_rows, v_retries, v_in_flight, v_out_of_turn);
    -- Probes may exceed the rate. No other relay sends meanwhile, so this one spaces them out.
    SET v_rows = LEAST(p_rows_left, GREATEST(v_rows, JSON_LENGTH(v_out_of_turn)));
  END IF;

  -- Events in flight are still due in the index, so the scan has to read past them.
  SET v_scan_rows = v_rows + COALESCE(JSON_LENGTH(v_in_flight), 0);

  -- LIMIT takes no subquery, so the keys at the front of the queue are counted beforehand.
  SELECT LEAST(c_max_run_length, GREATEST(c_min_run_length, v_rows DIV GREATEST(1, COUNT(DISTINCT front.ordering_key))))
  INTO v_run_length
  FROM (
    (
      SELECT queued.ordering_key
      FROM queue queued FORCE INDEX (queue_priority)
      WHERE NOT v_suspects
        AND queued.destination = p_destination
        AND queued.suspect = FALSE
        AND queued.priority = 0
        AND queued.next_at <= v_now
      ORDER BY queued.next_at, queued.seq
      LIMIT v_rows
    )
    UNION ALL
    (
      SELECT queued.ordering_key
      FROM queue queued FORCE INDEX (queue_next)
      WHERE v_suspects
        AND queued.destination = p_destination
        AND queued.suspect = TRUE
        AND queued.crashes <= p_max_crashes
        AND queued.next_at <= v_now
      ORDER BY queued.next_at, queued.seq
      LIMIT v_rows
    )
  ) front;

  IF v_is_probe OR v_heads_only THEN
    SET v_run_length = 1;
  ELSEIF JSON_LENGTH(v_out_of_turn) > 0 THEN
    -- The events behind a retry are likely to be released again, so they must not fill the claim.
    SET v_run_length = c_min_run_length;
  END IF;

  CALL reroute_horizon(p_destination, v_horizon);

  -- If a round finds only blocked keys, the next one looks behind them.
  REPEAT
    WITH in_flight AS (
      -- DISTINCT makes MySQL materialise the list and index it.
      SELECT DISTINCT leased.seq
      FROM JSON_TABLE(v_in_flight, '$[*]' COLUMNS (seq BIGINT PATH '$')) leased
    ),
    out_of_turn AS (
      SELECT DISTINCT chosen.seq
      FROM JSON_TABLE(v_out_of_turn, '$[*]' COLUMNS (seq BIGINT PATH '$')) chosen
    ),
    front AS (
      (
        SELECT queued.seq, queued.next_at, queued.ordering_key, queued.bytes, queued.crashes, queued.tries
        FROM queue queued FORCE INDEX (queue_priority)
        WHERE NOT v_suspects
          AND queued.destination = p_destination
          AND queued.suspect = FALSE
          AND queued.priority = 0
          AND queued.next_at <= v_now
          AND (v_round = 0 OR queued.ordering_key IS NULL OR NOT (queued.ordering_key MEMBER OF (v_blocked_keys)))
        ORDER BY queued.next_at, queued.seq
        LIMIT v_scan_rows
      )
      UNION ALL
      (
        SELECT queued.seq, queued.next_at, queued.ordering_key, queued.bytes, queued.crashes, queued.tries
        FROM queue queued FORCE INDEX (queue_next)
        WHERE v_suspects
          AND queued.destination = p_destination
          AND queued.suspect = TRUE
          AND queued.crashes <= p_max_crashes
          AND queued.next_at <= v_now
          AND (v_round = 0 OR queued.ordering_key IS NULL OR NOT (queued.ordering_key MEMBER OF (v_blocked_keys)))
        ORDER BY queued.next_at, queued.seq
        LIMIT v_scan_rows
      )
    ),
    due AS (
      SELECT queued.seq, queued.next_at, queued.ordering_key, queued.bytes, queued.crashes, TRUE AS is_out_of_turn
      FROM out_of_turn
      STRAIGHT_JOIN queue queued FORCE INDEX (PRIMARY)
        ON queued.seq = out_of_turn.seq
        AND queued.destination = p_destination
      UNION ALL
      SELECT front.seq, front.next_at, front.ordering_key, front.bytes, front.crashes, FALSE
      FROM front
      LEFT JOIN out_of_turn
        ON out_of_turn.seq = front.seq
      WHERE out_of_turn.seq IS NULL
        AND (
          v_suspects
          OR NOT v_is_probe
          -- An event that is older than the last recovery gets its first try, even if younger ones have caused a new pause.
          OR (NOT v_unavailable AND front.tries = 0 AND front.next_at <= v_recovered_at)
        )
    ),
    available AS (
      -- An event without a key is its own head.
      SELECT
        due.*,
        COALESCE((
          SELECT head.seq
          FROM queue head FORCE INDEX (queue_key)
          WHERE head.destination = p_destination
            AND head.ordering_key = due.ordering_key
          ORDER BY head.destination, head.ordering_key, head.seq
          LIMIT 1
        ), due.seq) AS head_seq
      FROM due
      LEFT JOIN in_flight
        ON in_flight.seq = due.seq
      WHERE in_flight.seq IS NULL
    ),
    blocked_keys AS (
      SELECT DISTINCT follower.ordering_key
      FROM available follower
      LEFT JOIN available head
        ON head.seq = follower.head_seq
      WHERE head.seq IS NULL
    ),
    heads AS (
      -- If not all probes fit, the newest are kept.
      SELECT available.*, ROW_NUMBER() OVER (ORDER BY is_out_of_turn DESC, IF(v_is_probe, -seq, 0), next_at, seq) AS run
      FROM available
      WHERE head_seq = seq
      ORDER BY run
      LIMIT v_rows
    ),
    runs AS (
      -- The lateral join returns each run in order. With an ORDER BY, MySQL would read every run before it applies the limit.
      SELECT
        heads.run,
        COALESCE(of_key.seq, heads.seq) AS seq,
        COALESCE(of_key.bytes, heads.bytes) AS bytes,
        COALESCE(of_key.crashes, heads.crashes) AS crashes,
        COALESCE(of_key.is_ready, TRUE) AS is_ready
      FROM heads
      LEFT JOIN LATERAL (
        SELECT
          queued.seq,
          queued.bytes,
          queued.crashes,
          queued.failed_at IS NULL
            AND queued.suspect = v_suspects
            AND (queued.next_at <= v_now OR queued.next_at IS NULL) AS is_ready
        FROM queue queued FORCE INDEX (queue_key)
        WHERE queued.destination = p_destination
          AND queued.ordering_key = heads.ordering_key
          AND queued.seq >= heads.seq
        ORDER BY queued.destination, queued.ordering_key, queued.seq
        LIMIT v_run_length
      ) of_key ON TRUE
      LIMIT v_rows
    ),
    candidates AS (
      SELECT
        runs.seq,
        runs.bytes,
        ROW_NUMBER() OVER claim_so_far AS total_rows,
        SUM(runs.bytes) OVER claim_so_far AS total_bytes,
        MAX(runs.crashes) OVER claim_so_far AS most_crashes,
        MIN(runs.is_ready AND in_flight.seq IS NULL) OVER run_so_far AS run_is_unbroken
      FROM runs
      LEFT JOIN in_flight
        ON in_flight.seq = runs.seq
      WINDOW
        claim_so_far AS (ORDER BY runs.run, runs.seq ROWS UNBOUNDED PRECEDING),
        run_so_far AS (PARTITION BY runs.run ORDER BY runs.seq ROWS UNBOUNDED PRECEDING)
    )
    SELECT JSON_ARRAYAGG(seq), SUM(bytes), (SELECT JSON_ARRAYAGG(ordering_key) FROM blocked_keys)
    INTO v_taken, v_taken_bytes, v_newly_blocked_keys
    FROM candidates
    WHERE run_is_unbroken
      AND seq < v_horizon
      AND (total_rows = 1 OR total_bytes <= p_bytes_left) -- The first event goes whatever its size.
      AND total_rows <= CASE
        WHEN (v_is_probe AND v_suspects) OR most_crashes > 1 THEN 1
        WHEN most_crashes = 1 THEN c_max_rows_after_one_crash
        ELSE v_rows
      END;

    SET v_blocked_keys = JSON_MERGE_PRESERVE(v_blocked_keys, COALESCE(v_newly_blocked_keys, JSON_ARRAY()));
    SET v_round = v_round + 1;
  UNTIL v_taken IS NOT NULL OR v_newly_blocked_keys IS NULL OR v_round = c_max_rounds
  END REPEAT;

  IF JSON_LENGTH(v_blocked_keys) > 0 THEN
    -- Only the front of the queue is searched. Otherwise a blocked key with few events would cost a scan of the whole backlog.
    SET v_front_rows = v_scan_rows + c_max_parked_rows;

    -- An UPDATE with this search would lock gaps and wait for writers. So read first, and update by primary key.
    WITH front AS (
      (
        SELECT queued.seq, queued.ordering_key
        FROM queue queued FORCE INDEX (queue_priority)
        WHERE NOT v_suspects
          AND queued.destination = p_destination
          AND queued.suspect = FALSE
          AND queued.priority = 0
          AND queued.next_at <= v_now
        ORDER BY queued.next_at, queued.seq
        LIMIT v_front_rows
      )
      UNION ALL
      (
        SELECT queued.seq, queued.ordering_key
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
    followers AS (
      SELECT front.seq
      FROM front
      WHERE front.ordering_key MEMBER OF (v_blocked_keys)
        AND front.seq > (
          SELECT head.seq
          FROM queue head FORCE INDEX (queue_key)
          WHERE head.destination = p_destination
            AND head.ordering_key = front.ordering_key
          ORDER BY head.destination, head.ordering_key, head.seq
          LIMIT 1
        )
      LIMIT c_max_parked_rows
    )
    SELECT JSON_ARRAYAGG(followers.seq)
    INTO v_followers
    FROM followers;

    UPDATE JSON_TABLE(v_followers, '$[*]' COLUMNS (seq BIGINT PATH '$')) follower
    STRAIGHT_JOIN queue queued FORCE INDEX (PRIMARY)
      ON queued.seq = follower.seq
      AND queued.destination = p_destination
    SET queued.next_at = NULL;
  END IF;

  IF v_taken IS NOT NULL THEN
    INSERT INTO leases (destination, token, relay, taken_at, until, events)
    VALUES (p_destination, p_token, p_relay, v_now, v_lease_until, v_taken);

    -- Other relays wait for the outcome of the probes.
    IF v_is_probe THEN
      UPDATE destinations destination
      SET destination.paused_until = v_lease_until
      WHERE destination.name = p_destination;
    END IF;

    IF v_max_per_second IS NOT NULL OR v_was_rate_limited THEN
      UPDATE destinations destination
      SET destination.max_per_second = v_max_per_second,
          destination.rate_used_until =
            v_rate_from + INTERVAL COALESCE(JSON_LENGTH(v_taken) * 1000000 DIV v_max_per_second, 0) MICROSECOND
      WHERE destination.name = p_destination;
    END IF;

    SET p_rows_left = p_rows_left - JSON_LENGTH(v_taken);
    SET p_bytes_left = p_bytes_left - v_taken_bytes;
  END IF;
END
