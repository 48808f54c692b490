-- Leases the next events of one queue, and subtracts them from p_rows_left and p_bytes_left. Call it under the destination lock.
-- claim.sql describes p_limits.
--
-- Order: a key is claimed only from its first event, the head, together with a run of the events behind it. A due event whose
-- head cannot be claimed is parked (next_at is NULL) until the event before it has left. A blocked key therefore costs later
-- claims nothing.
--
-- Rounds: if the front of the queue holds only such events, the claim parks them and looks again, at most four times in all.
-- The last round also looks for heads among the newest events, which therefore need not wait until a long backlog is parked.
-- p_may_park is the claim's allowance of events to park. Once it is used up, a queue gets two rounds and parks only c_min_parked.
-- p_is_unfinished is true if nothing was leased, but the next claim will reach due events that this one has not examined.
--
-- Priority: queue.priority is 1 if an operator has retried a pending event, and -1 if the event was rejected or has failed twice.
-- All other events have 0, and count as first attempts. Only those make up the front of the queue.
--
-- Poison events: if p_max_crashes is above 0, only suspects with at most that many crashes are taken. They come in small groups
-- after one crash and alone after two, which isolates the event that causes the crashes.
--
-- Held snapshots: while an old snapshot keeps dead rows, scans start at the low-water marks of the folder floors/.
-- v_epoch, from key_floor_epoch(), is NULL at all other times.
--
-- Hints: a queue's statistics are always stale, so each read of it names its index. If they say that it is empty, MySQL would
-- scan all of an index that answers a search alone, so such a search also tests bytes >= 0, which is always true. With index
-- condition pushdown, InnoDB would miss the end of a range among dead records, so NO_ICP turns it off. ORDER BY lists all columns
-- of queue_key, because MySQL would otherwise read and sort all events of the key.
CREATE PROCEDURE outbox.lease_events(
  p_token CHAR(36),
  p_relay VARCHAR(255),
  p_destination VARCHAR(255),
  p_max_crashes INT,
  INOUT p_rows_left INT,
  INOUT p_bytes_left INT,
  p_lease_ms INT,
  p_limits JSON,
  INOUT p_may_park INT,
  OUT p_is_unfinished BOOLEAN
)
MODIFIES SQL DATA
taking: BEGIN
  -- These bound the time for which blocked keys can keep the destination locked.
  DECLARE c_max_rounds INT DEFAULT 4;
  DECLARE c_min_parked INT DEFAULT 200;
  DECLARE c_max_parked INT DEFAULT 2000;
  DECLARE c_newest_window INT DEFAULT 1000;
  -- The newest end of a queue also holds events that are not the heads of their keys.
  DECLARE c_newest_margin INT DEFAULT 100;

  DECLARE v_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  DECLARE v_lease_ms INT DEFAULT p_lease_ms + COALESCE(JSON_UNQUOTE(JSON_EXTRACT(p_limits, '$.extraLeaseMs')), 0);
  DECLARE v_lease_until DATETIME(3) DEFAULT v_now + INTERVAL v_lease_ms * 1000 MICROSECOND;
  DECLARE v_max_per_second INT DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_limits, '$.maxPerSecond'));
  DECLARE v_heads_only BOOLEAN DEFAULT JSON_CONTAINS(p_limits, '{"headsOnly": true}');
  DECLARE v_rows, v_retries, v_to_park, v_parked INT;
  DECLARE v_suspects BOOLEAN DEFAULT p_max_crashes > 0;
  DECLARE v_is_probe, v_was_rate_limited, v_is_last_round BOOLEAN;
  DECLARE v_from DATETIME(3);
  DECLARE v_rate_from DATETIME(6);
  DECLARE v_epoch VARCHAR(100);
  DECLARE v_horizon BIGINT;
  DECLARE v_round, v_taken_bytes INT DEFAULT 0;
  DECLARE v_in_flight, v_candidates, v_taken, v_blocked_keys, v_newest JSON;
  DECLARE v_preferred JSON DEFAULT JSON_ARRAY();

  SELECT
    circuit_state(failures, paused_until) <> 'closed',
    max_per_second IS NOT NULL,
    GREATEST(rate_used_until, v_now),
    COALESCE(floor_next_at, '1000-01-01'),
    IF(floor_next_at IS NULL, NULL, key_floor_epoch(name))
  INTO v_is_probe, v_was_rate_limited, v_rate_from, v_from, v_epoch
  FROM destinations
  WHERE name = p_destination;

  -- Step 1: find out how many events the claim may take.
  CALL claim_budget(
    p_destination, v_from, TIMESTAMPDIFF(MICROSECOND, v_now, v_rate_from), p_rows_left, p_limits,
    NOT v_is_probe AND NOT v_suspects, v_rows, v_retries
  );

  IF v_rows <= 0 THEN
    LEAVE taking;
  END IF;

  SELECT JSON_ARRAYAGG(leased.seq)
  INTO v_in_flight
  FROM leases lease
  CROSS JOIN JSON_TABLE(lease.events, '$[*]' COLUMNS (seq BIGINT PATH '$')) leased
  WHERE lease.destination = p_destination;

  -- Step 2: choose the preferred events, which go before the front of the queue. A relay asks for the newest events if its
  -- requests for the oldest keep failing.
  IF NOT v_suspects THEN
    CALL choose_retries_and_probes(p_destination, v_rows, v_retries, v_in_flight, v_preferred);

    IF NOT v_is_probe AND JSON_CONTAINS(p_limits, '{"newestFirst": true}') THEN
      CALL choose_heads(
        p_destination, 0, v_rows - JSON_LENGTH(v_preferred), v_rows + COALESCE(JSON_LENGTH(v_in_flight), 0) + c_newest_margin,
        v_in_flight, v_preferred
      );
    END IF;

    -- Probes may exceed the rate. No other relay sends meanwhile, so this one spaces them out.
    SET v_rows = LEAST(p_rows_left, GREATEST(v_rows, JSON_LENGTH(v_preferred)));
  END IF;

  -- Step 3: fill the claim from the front of the queue. Events without ordering keys have a faster way.
  CALL reroute_horizon(p_destination, v_horizon);

  IF NOT v_suspects AND NOT v_is_probe AND JSON_LENGTH(v_preferred) = 0 THEN
    CALL choose_unkeyed(p_destination, v_from, v_rows, v_in_flight, v_candidates);
  END IF;

  IF v_candidates IS NOT NULL THEN
    CALL fit_claim(v_candidates, p_bytes_left, v_horizon, v_is_probe, v_taken, v_taken_bytes);
  ELSE
    rounds: REPEAT
      SET v_round = v_round + 1;
      SET v_is_last_round = v_round = c_max_rounds OR (v_round > 1 AND p_may_park <= 0);

      IF v_is_last_round AND NOT v_suspects AND NOT v_is_probe AND v_parked = v_to_park THEN
        SELECT JSON_ARRAYAGG(newest.seq)
        INTO v_newest
        FROM (
          SELECT /*+ NO_ICP(queued) */ queued.seq
          FROM queue queued FORCE INDEX (queue_priority)
          WHERE queued.destination = p_destination
            AND queued.suspect = FALSE
            AND queued.priority = 0
            AND queued.next_at BETWEEN v_from AND v_now
            AND queued.bytes >= 0
          ORDER BY queued.next_at DESC, queued.seq DESC
          LIMIT c_newest_window
        ) newest;
      END IF;

      CALL choose_runs(
        p_destination, p_max_crashes, v_rows, v_is_probe, v_heads_only, v_in_flight, COALESCE(v_newest, v_preferred), v_epoch,
        v_candidates, v_blocked_keys
      );
      CALL fit_claim(v_candidates, p_bytes_left, v_horizon, v_is_probe, v_taken, v_taken_bytes);

      IF v_blocked_keys IS NULL OR v_is_last_round THEN
        LEAVE rounds;
      END IF;

      -- Parking costs a write for each event, so it is usually limited to the blocked keys. If a second round has found nothing,
      -- or the next may be the last, the followers of all keys are parked, which leaves only heads at the front.
      SET v_to_park = LEAST(c_max_parked, GREATEST(c_min_parked, p_may_park));
      CALL park_events(
        p_destination, p_max_crashes, v_from, v_rows + COALESCE(JSON_LENGTH(v_in_flight), 0),
        IF(v_taken IS NOT NULL OR (v_round = 1 AND p_may_park > c_max_parked), v_blocked_keys, NULL), v_to_park, v_epoch, v_parked
      );
      SET p_may_park = p_may_park - v_parked;
    UNTIL v_taken IS NOT NULL
    END REPEAT rounds;

    IF v_epoch IS NOT NULL THEN
      CALL raise_key_floors(p_destination, v_epoch, v_taken);
    END IF;
  END IF;

  -- Step 4: lease the events, and record the share of the rate that they use.
  IF v_taken IS NOT NULL THEN
    INSERT INTO leases (destination, token, relay, taken_at, until, events)
    VALUES (p_destination, p_token, p_relay, v_now, v_lease_until, v_taken);

    IF v_is_probe THEN
      CALL move_backoff_end(p_destination, v_lease_until);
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
  ELSEIF JSON_CONTAINS(p_limits, '{"wantsUnfinished": true}') THEN
    -- If the last search for followers of all keys found fewer than it could park, the blocked events were written since.
    IF v_blocked_keys IS NOT NULL AND v_parked = v_to_park THEN
      SET p_is_unfinished = TRUE;
    ELSEIF NOT v_suspects AND JSON_LENGTH(v_preferred) = 0 THEN
      SELECT has_retries_or_probes_left(p_destination, v_retries, v_in_flight)
      INTO p_is_unfinished;
    END IF;
  END IF;
END
