-- Records what one report of settle() says about a destination, and starts a backoff if it is down.
--
-- A miss is a failed request since whose start the destination has accepted nothing. The column rejections counts the misses of
-- all relays in a row, but only those of events that were not rejected before. A retry that fails delays other retries instead.
--
-- Returns the mode of destination_mode(), or 'recovering' in place of 'up': the destination has accepted an event after a run of
-- misses, and an older event has yet to be tried. Its misses start no backoff meanwhile, so each such event gets one try.
-- That search ends early if it accepts an event that it has rejected before, which shows that the misses were an outage.
--
-- The caller holds the destination lock, and p_state is its row. It runs with the search path and planner settings of settle().
CREATE OR REPLACE FUNCTION record_health(
  p_state destinations,
  p_lease leases,
  p_pause jsonb,
  -- These count the events that the report has removed from the lease. Retries are events that were rejected before.
  p_settled integer,
  p_delivered integer,
  p_delivered_retries integer,
  p_refused_in_line integer,
  p_refused_retries integer
)
RETURNS text
LANGUAGE plpgsql
AS $$
DECLARE
  -- A destination is down after a few misses, or after many if it has just accepted an event.
  c_few_misses    CONSTANT integer := 3;
  c_many_misses   CONSTANT integer := 20;
  c_just_now      CONSTANT interval := '10 seconds';
  -- While nothing is accepted, each failed retry delays the next by a second. The first twenty are free.
  c_retry_cost    CONSTANT interval := '1 second';
  c_retry_credit  CONSTANT interval := '20 seconds';
  c_longest_delay CONSTANT interval := '10 seconds';
  v_now           timestamptz := clock_timestamp();
  v_new           destinations := p_state;
  v_holds_probes  boolean := COALESCE(p_state.paused_until = p_lease.until, false);
  v_must_wait     boolean := destination_mode(p_state, v_now) = 'retry_after' AND NOT v_holds_probes;
  v_is_recovering boolean := false;
  v_backs_off     boolean := p_pause IS NOT NULL;
  v_seems_up      boolean;
  v_is_asked_for  boolean;
  v_pause         record;
BEGIN
  SELECT *
  INTO v_pause
  FROM jsonb_to_record(COALESCE(p_pause, '{}'))
    AS pause (failures integer, "pauseMs" bigint, code text, reason text, missed boolean, rejecting boolean, misses integer);

  -- Relays of earlier releases send "rejecting" in place of "missed".
  v_is_asked_for := p_pause IS NOT NULL AND (v_pause.missed OR v_pause.rejecting) IS NOT TRUE;

  -- Step 1: a delivery shows that the destination is up. Without one, other relays stop waiting once all probes are settled.
  IF p_delivered > 0 THEN
    v_new.recovered_at := CASE
      WHEN p_state.rejections >= c_few_misses THEN v_now
      WHEN p_delivered_retries > 0 THEN '-infinity'
      ELSE p_state.recovered_at
    END;
    v_new.rejections := 0;
    v_new.retries_paused_until := '-infinity';
    v_new.failures := CASE WHEN v_must_wait THEN p_state.failures ELSE 0 END;
    v_new.paused_until := CASE WHEN v_must_wait THEN p_state.paused_until ELSE '-infinity' END;

    -- Under an old snapshot, each lookup of this row reads all its versions, so deliveries alone add only one a second.
    IF (isfinite(p_state.floor_next_at) AND p_lease.taken_at < p_state.accepted_at + interval '1 second') IS NOT TRUE THEN
      v_new.accepted_at := greatest(p_state.accepted_at, p_lease.taken_at);
    END IF;
  ELSE
    IF p_refused_retries > 0 THEN
      v_new.retries_paused_until := least(
        greatest(p_state.retries_paused_until, v_now - c_retry_credit) + p_refused_retries * c_retry_cost,
        v_now + c_longest_delay
      );
    END IF;

    IF v_holds_probes AND p_settled = cardinality(p_lease.events) THEN
      v_new.paused_until := '-infinity';
    END IF;
  END IF;

  -- Step 2: find out whether it is recovering. A backoff that it asks for is obeyed all the same.
  IF v_new.failures = 0 AND p_refused_in_line > 0 AND NOT v_is_asked_for THEN
    v_is_recovering := COALESCE(v_new.recovered_at >= (
      SELECT due_at
      FROM queue
      WHERE destination = p_state.name
        AND priority = 0
        AND crashes = 0
        AND next_at >= p_state.floor_next_at
      ORDER BY next_at
      LIMIT 1
    ), false);
  END IF;

  -- Step 3: count the misses. A pause that comes with them starts only if there are enough.
  IF v_pause.misses IS NOT NULL THEN
    v_backs_off := v_new.failures = 0 AND p_refused_in_line > 0;
    v_new.rejections := v_new.rejections + CASE WHEN v_backs_off THEN least(v_pause.misses, p_refused_in_line) ELSE 0 END;
    v_seems_up := v_new.accepted_at > v_now - c_just_now;
    v_backs_off := v_backs_off AND v_new.rejections >= CASE WHEN v_seems_up THEN c_many_misses ELSE c_few_misses END;
  END IF;

  -- Step 4: back off. An outage that several relays report counts once. RetryAfter always counts, except in a repeated call.
  IF v_backs_off
    AND NOT v_is_recovering
    AND (v_new.failures = v_pause.failures OR (v_pause.code = 'RetryAfter' AND p_settled > 0))
  THEN
    v_new.failures := v_new.failures + 1;
    v_new.paused_until := greatest(
      v_now + v_pause."pauseMs" * interval '1 millisecond',
      CASE WHEN v_must_wait THEN p_state.paused_until END
    );
    -- A backoff without misses ends with a single probe.
    v_new.rejections := CASE WHEN v_is_asked_for THEN 0 ELSE c_few_misses END;
    v_new.unavailable := v_pause.rejecting IS NOT TRUE;
    v_new.error_code := v_pause.code;
    v_new.error := v_pause.reason;
  END IF;

  IF v_new IS DISTINCT FROM p_state THEN
    -- The trigger keep_pause may overrule this.
    UPDATE destinations
    SET
      accepted_at = v_new.accepted_at,
      recovered_at = v_new.recovered_at,
      rejections = v_new.rejections,
      retries_paused_until = v_new.retries_paused_until,
      failures = v_new.failures,
      paused_until = v_new.paused_until,
      unavailable = v_new.unavailable,
      error_code = v_new.error_code,
      error = v_new.error
    WHERE name = p_state.name
    RETURNING *
    INTO v_new;
  END IF;

  RETURN CASE
    WHEN v_new.paused_until = p_lease.until THEN 'probing'
    WHEN v_is_recovering AND destination_mode(v_new, v_now) = 'up' THEN 'recovering'
    ELSE destination_mode(v_new, v_now)
  END;
END $$;
