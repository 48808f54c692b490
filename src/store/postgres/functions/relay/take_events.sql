-- Leases the next events of one queue for p_lease_ms, and returns their number and size. The caller is claim(), which holds
-- the destination lock and provides the planner settings. claim.sql describes p_limits.
--
-- Order: a key is claimed only from its first event, the head, together with a run of the events behind it. A due event whose
-- head cannot be claimed is parked (next_at is null) until the event before it has left. A blocked key therefore costs later
-- claims nothing.
--
-- Health: the scan of the queue sees neither events that were rejected nor those that an operator has sent. They are chosen by
-- choose_out_of_turn(), and so are the probes after a backoff. A relay whose requests keep missing asks for the newest events.
--
-- Floors: while an old snapshot keeps dead rows, scans start at the floors of renew_floors() and raise_key_floors().
--
-- Poison events: if p_crashes is above 0, only suspects with at most that many crashes are taken. They come in small batches
-- after one crash and alone after two, which isolates the event that causes the crashes.
CREATE OR REPLACE FUNCTION take_events(
  p_token uuid,
  p_relay text,
  p_destination text,
  p_crashes integer,
  p_rows integer,
  p_bytes integer,
  p_lease_ms integer,
  p_limits jsonb,
  OUT events integer,
  OUT bytes integer
)
LANGUAGE plpgsql
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
DECLARE
  -- The keys of a claim share its rows. Short runs of many keys fill parallel requests, and long runs of few keys save claims.
  c_min_run_length CONSTANT integer := 5;
  c_max_run_length CONSTANT integer := 100;
  c_max_suspects   CONSTANT integer := 20;
  -- These two bound the time for which blocked keys can keep the destination locked.
  c_max_rounds     CONSTANT integer := 100;
  c_max_sleepers   CONSTANT integer := 2000;
  -- A claim may use up the rate of this many seconds to come, so that nothing is lost between two claims.
  c_rate_advance   CONSTANT numeric := 0.15;
  c_retry_share    CONSTANT numeric := 0.25;
  -- The newest end of a queue also holds events that are not the heads of their keys.
  c_newest_margin  CONSTANT integer := 100;
  v_now            timestamptz := clock_timestamp();
  v_lease_ms       integer := p_lease_ms + COALESCE(CAST(p_limits ->> 'extraLeaseMs' AS integer), 0);
  v_lease_until    timestamptz := v_now + v_lease_ms * interval '1 millisecond';
  v_wants_suspects boolean := p_crashes > 0;
  v_max_per_second integer := p_limits ->> 'maxPerSecond';
  v_retries        integer := COALESCE(CAST(p_limits ->> 'maxRetries' AS integer), p_rows);
  v_rows           integer := p_rows;
  v_state          destinations%ROWTYPE;
  v_is_probe       boolean;
  v_heads_only     boolean;
  v_rate_from      timestamptz;
  v_floor          timestamptz;
  v_uses_floors    boolean;
  v_raises_floors  boolean;
  v_leased         uuid[];
  v_scan_rows      integer;
  v_out_of_turn    uuid[] := '{}';
  v_taken          uuid[];
  v_blocked_keys   text[] := '{}';
  v_newly_blocked  text[];
  v_wrong_floors   text[];
BEGIN
  events := 0;
  bytes := 0;

  SELECT *
  INTO v_state
  FROM destinations
  WHERE name = p_destination;

  v_leased := ARRAY(
    SELECT unnest(leases.events)
    FROM leases
    WHERE destination = p_destination
      AND taken_at >= v_state.floor_taken_at
  );

  v_floor := v_state.floor_next_at;
  v_uses_floors := v_state.floors_set_at IS NOT NULL;
  v_is_probe := destination_mode(v_state, v_now) <> 'up';
  v_heads_only := v_is_probe OR COALESCE(CAST(p_limits ->> 'headsOnly' AS boolean), false);

  IF NOT v_is_probe AND NOT v_wants_suspects THEN
    v_rows := least(v_rows, CAST(p_limits ->> 'maxRows' AS integer));
  END IF;

  -- Each event uses up an equal part of a second. The row remembers when the last of these parts ends.
  IF v_max_per_second IS NOT NULL THEN
    v_rate_from := greatest(v_state.rate_used_until, v_now);
    v_rows := least(v_rows, 1 + floor(v_max_per_second * (c_rate_advance - extract(epoch FROM v_rate_from - v_now))));

    -- Retries get only a share of the rate while others wait. Rounding at random keeps that share in claims of a single event.
    IF has_due_priority(p_destination, 0, v_floor) THEN
      v_retries := least(v_retries, floor(v_rows * c_retry_share + random()));
    END IF;
  END IF;

  IF v_rows <= 0 THEN
    RETURN;
  END IF;

  IF NOT v_wants_suspects THEN
    v_out_of_turn := choose_out_of_turn(v_state, v_rows, v_retries, v_leased);

    IF NOT v_is_probe AND CAST(p_limits ->> 'newestFirst' AS boolean) THEN
      v_out_of_turn := v_out_of_turn || choose_heads(
        v_state, 0, v_rows - cardinality(v_out_of_turn), v_rows + cardinality(v_leased) + c_newest_margin, v_leased
      );
    END IF;

    -- Probes may exceed the rate. No other relay sends meanwhile, so this one spaces them out.
    v_rows := least(p_rows, greatest(v_rows, cardinality(v_out_of_turn)));
  END IF;

  -- Leased events are still due, so a scan has to read past them.
  v_scan_rows := v_rows + cardinality(v_leased);

  IF NOT v_wants_suspects AND NOT v_is_probe AND cardinality(v_out_of_turn) = 0 THEN
    SELECT unkeyed.event_ids, unkeyed.total_bytes
    INTO v_taken, bytes
    FROM choose_unkeyed(p_destination, v_floor, v_now, v_rows, p_bytes, v_leased) AS unkeyed;
  END IF;

  v_raises_floors := CASE WHEN v_taken IS NULL AND isfinite(v_floor) THEN may_raise_key_floors() END;

  FOR round IN 1 .. c_max_rounds LOOP
    EXIT WHEN v_taken IS NOT NULL;

    WITH due AS (
      SELECT event_id, seq, next_at, ordering_key, bytes, crashes, true AS is_out_of_turn
      FROM queue
      WHERE event_id = ANY (v_out_of_turn)
        AND destination = p_destination
      UNION ALL
      (
        SELECT event_id, seq, next_at, ordering_key, bytes, crashes, false
        FROM queue_front(p_destination, p_crashes, v_floor, v_now, v_blocked_keys, v_scan_rows) AS front
        -- NOT IN with a subquery is a hash lookup, while <> ALL would search the array for each row.
        WHERE front.event_id NOT IN (SELECT unnest(v_leased || v_out_of_turn))
          AND (v_wants_suspects OR NOT v_is_probe)
        -- Most leased events of a key are far behind the front, so the scan usually ends long before v_scan_rows.
        LIMIT v_rows
      )
    ),
    -- If not all that are out of turn fit, the newest are kept.
    ranked AS (
      SELECT
        *,
        row_number() OVER (ORDER BY is_out_of_turn DESC, CASE WHEN is_out_of_turn THEN -seq END, next_at, seq) AS head_rank
      FROM due
    ),
    -- The next three steps pass their rows on without sorting them, so the lookups stop as soon as the claim is full.
    available AS MATERIALIZED (
      SELECT ranked.*, ranked.ordering_key IS NULL OR place.is_head AS is_head, ranked.seq < place.key_floor AS is_below_floor
      FROM ranked
      CROSS JOIN LATERAL place_in_key(p_destination, ranked.ordering_key, ranked.seq, v_uses_floors) AS place
    ),
    heads AS NOT MATERIALIZED (
      SELECT *
      FROM available
      WHERE is_head
      LIMIT v_rows
    ),
    runs AS MATERIALIZED (
      SELECT heads.head_rank, run.*
      FROM heads
      CROSS JOIN LATERAL (
        SELECT heads.event_id, heads.seq, heads.bytes, heads.crashes, true AS is_ready
        WHERE heads.ordering_key IS NULL
        UNION ALL
        (
          SELECT
            event_id,
            seq,
            bytes,
            crashes,
            failed_at IS NULL AND suspect = v_wants_suspects AND (next_at IS NULL OR next_at <= v_now)
          FROM queue
          WHERE heads.ordering_key IS NOT NULL
            AND destination = p_destination
            AND ordering_key = heads.ordering_key
            AND seq >= heads.seq
          ORDER BY seq
          LIMIT (
            SELECT CASE
              WHEN v_heads_only THEN 1
              -- The events behind a retry are likely to be released again, so they must not fill the claim.
              WHEN v_out_of_turn <> '{}' THEN c_min_run_length
              ELSE least(c_max_run_length, greatest(c_min_run_length, v_rows / greatest(1, count(ordering_key))))
            END
            -- More keys than these would not shorten the runs.
            FROM (SELECT ordering_key FROM heads WHERE ordering_key IS NOT NULL LIMIT v_rows / c_min_run_length + 1) AS keyed
          )
        )
      ) AS run
      LIMIT v_rows
    ),
    running_totals AS (
      SELECT
        event_id,
        seq,
        bytes,
        row_number() OVER batch AS batch_rows,
        sum(bytes) OVER batch AS batch_bytes,
        max(crashes) OVER batch AS batch_crashes,
        -- A run ends before its first event that cannot be claimed.
        bool_and(is_ready AND event_id NOT IN (SELECT unnest(v_leased))) OVER run AS is_claimable
      FROM runs
      WINDOW
        batch AS (ORDER BY head_rank, seq ROWS UNBOUNDED PRECEDING),
        run AS (PARTITION BY head_rank ORDER BY seq ROWS UNBOUNDED PRECEDING)
    ),
    -- A full claim has not looked beyond its last head.
    examined AS (
      SELECT ordering_key, is_head, is_below_floor
      FROM available
      LIMIT (SELECT max(head_rank) FROM runs HAVING count(*) = v_rows)
    ),
    blocked_keys AS (
      SELECT ordering_key
      FROM examined
      GROUP BY ordering_key
      HAVING NOT bool_or(is_head)
    )
    SELECT
      array_agg(event_id ORDER BY seq),
      sum(bytes),
      ARRAY(SELECT ordering_key FROM blocked_keys),
      ARRAY(SELECT ordering_key FROM examined WHERE v_uses_floors AND is_below_floor)
    INTO v_taken, bytes, v_newly_blocked, v_wrong_floors
    FROM running_totals
    WHERE is_claimable
      -- Events from this seq on could overtake an event that reroute() has yet to move into this queue. The horizon must come
      -- from this statement's snapshot, and the subquery computes it once.
      AND seq < (SELECT reroute_horizon(p_destination))
      -- The first event is taken whatever its size.
      AND (batch_rows = 1 OR batch_bytes <= p_bytes)
      AND (batch_rows = 1 OR NOT (v_is_probe AND v_wants_suspects))
      AND batch_rows <= CASE batch_crashes WHEN 0 THEN v_rows WHEN 1 THEN c_max_suspects ELSE 1 END;

    -- An event below the floor of its key shows that queue_seq was set back. The next round searches without that floor.
    IF v_wrong_floors <> '{}' THEN
      DELETE FROM key_floors
      WHERE destination = p_destination
        AND ordering_key = ANY (v_wrong_floors);

      v_taken := NULL;
      bytes := 0;
      CONTINUE;
    END IF;

    -- If this round found only blocked keys, the next one looks past them.
    v_blocked_keys := v_blocked_keys || v_newly_blocked;
    EXIT WHEN v_newly_blocked = '{}';
  END LOOP;

  IF v_blocked_keys <> '{}' THEN
    -- Only the front of the queue is searched. Otherwise a blocked key with few events would cost a scan of the whole backlog.
    WITH sleepers AS (
      SELECT front.event_id
      FROM queue_front(p_destination, p_crashes, v_floor, v_now, '{}', v_scan_rows + c_max_sleepers) AS front
      WHERE front.ordering_key = ANY (v_blocked_keys)
        AND NOT (SELECT is_head FROM place_in_key(p_destination, front.ordering_key, front.seq, v_uses_floors))
      LIMIT c_max_sleepers
    )
    UPDATE queue
    SET next_at = NULL
    WHERE event_id = ANY (ARRAY(SELECT event_id FROM sleepers))
      AND destination = p_destination;
  END IF;

  IF v_taken <> '{}' THEN
    -- Even if the clock has just stepped back, no lease may be below the floor.
    INSERT INTO leases (token, destination, relay, taken_at, until, events)
    VALUES (p_token, p_destination, p_relay, greatest(v_now, v_state.floor_taken_at), v_lease_until, v_taken);

    IF v_raises_floors THEN
      PERFORM raise_key_floors(p_destination, v_taken);
    END IF;

    IF v_is_probe THEN
      PERFORM move_backoff_end(p_destination, v_lease_until);
    END IF;

    UPDATE destinations
    SET
      max_per_second = v_max_per_second,
      rate_used_until = COALESCE(v_rate_from + cardinality(v_taken) * interval '1 second' / v_max_per_second, '-infinity')
    WHERE name = p_destination
      AND COALESCE(v_max_per_second, v_state.max_per_second) IS NOT NULL;
  END IF;

  events := COALESCE(cardinality(v_taken), 0);
  bytes := COALESCE(bytes, 0);
END $$;
