-- Selects the next events for one destination, records them in a lease and subtracts them from
-- p_rows_left and p_bytes_left. The caller, claim(), holds the destination lock.
--
-- Terms:
--   head        The oldest queued event for an ordering key. A key is always claimed from its head.
--   run         A head and the consecutive events that follow it with the same key.
--   priority    1 if an operator retried the pending event, -1 if this specific event was rejected
--               or at least two attempts failed, and otherwise 0. Events with priority 0 count as
--               first attempts.
--   front       The first attempts that have been due the longest.
--   preferred   Events that go ahead of the front, such as retries and probes.
--   parked      Hidden from scans for due events (next_at is NULL) until the event becomes a head,
--               although a run can still include it. Events are parked mainly when their head can't
--               be claimed, so a blocked key doesn't slow down later claims.
--   floor       A low-water mark that lets scans skip dead rows while an old snapshot is held. See
--               the floors folder. Without a floor, v_epoch from key_floor_epoch() is NULL.
--
-- Parameters (see claim.sql for the others):
--   p_max_crashes     If positive, leases only suspects with up to this many crashes. To isolate a
--                     poison event, suspects go in small groups after one crash and alone after
--                     two.
--   p_may_park        The claim's parking budget, in events.
--   p_is_unfinished   Set to true if nothing was leased but the next claim will reach due events
--                     that this claim didn't examine. Set only if p_limits requests it.
--
-- If the front contains only events whose head can't be claimed, this procedure parks them and
-- searches again, for up to four rounds in total. The last round can also search the newest events
-- so that other keys don't have to wait until a long backlog is parked. After the parking budget is
-- used up, each destination gets up to two rounds, which park at most c_min_parked events.
--
-- Optimizer hints used in queue searches:
--   FORCE INDEX   The queue's statistics are usually stale, so every read specifies its index.
--   bytes >= 0    Always true, but it prevents an index from covering the query. If the statistics
--                 show an empty queue, MySQL would scan the whole covering index.
--   NO_ICP        With index condition pushdown, InnoDB would miss the end of a range among dead
--                 records.
--   ORDER BY      Lists all columns of the queue_key index. Otherwise, MySQL would read and sort
--                 every event for the key.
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
  -- These limits bound how long blocked keys can keep the destination locked.
  DECLARE c_max_rounds INT DEFAULT 4;
  DECLARE c_min_parked INT DEFAULT 200;
  DECLARE c_max_parked INT DEFAULT 2000;
  DECLARE c_newest_window INT DEFAULT 1000;
  -- Extra rows to scan for newestFirst, because some of the newest events aren't heads.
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

  -- Step 1: Calculate how many events can be leased.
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

  -- Step 2: Select the preferred events. A relay asks for the newest events when its requests for
  -- the oldest events keep failing.
  IF NOT v_suspects THEN
    CALL choose_retries_and_probes(p_destination, v_rows, v_retries, v_in_flight, v_preferred);

    IF NOT v_is_probe AND JSON_CONTAINS(p_limits, '{"newestFirst": true}') THEN
      CALL choose_heads(
        p_destination, 0, v_rows - JSON_LENGTH(v_preferred), v_rows + COALESCE(JSON_LENGTH(v_in_flight), 0) + c_newest_margin,
        v_in_flight, v_preferred
      );
    END IF;

    -- Allow probes to exceed the rate limit. Only this relay is sending, and it paces them itself.
    SET v_rows = LEAST(p_rows_left, GREATEST(v_rows, JSON_LENGTH(v_preferred)));
  END IF;

  -- Step 3: Fill the claim from the front. Try the fast path for events without ordering keys
  -- first.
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

      -- Parking costs one write per event, so normally park only the blocked keys. If this round
      -- took nothing, and either it wasn't the first or the next might be the last, park the events
      -- behind every head so that more heads reach the front.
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

  -- Step 4: Create the lease and count its events toward the rate limit.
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
    -- If the last attempt to park the events behind every head found fewer than its limit, any
    -- remaining blocked events were written later, so they don't make the search unfinished.
    IF v_blocked_keys IS NOT NULL AND v_parked = v_to_park THEN
      SET p_is_unfinished = TRUE;
    ELSEIF NOT v_suspects AND JSON_LENGTH(v_preferred) = 0 THEN
      SELECT has_retries_or_probes_left(p_destination, v_retries, v_in_flight)
      INTO p_is_unfinished;
    END IF;
  END IF;
END
