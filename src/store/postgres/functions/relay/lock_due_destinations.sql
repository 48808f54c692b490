-- Takes the destination locks of those of p_destinations whose circuit is not open and that have due events, and returns their
-- names. It also locks one whose circuit is half-open and idle, and one whose low-water marks have expired. While there are none,
-- it polls for up to p_wait_ms. It runs with the search path and planner settings of claim().
CREATE OR REPLACE FUNCTION lock_due_destinations(p_destinations text[], p_wait_ms integer)
RETURNS text[]
LANGUAGE plpgsql
AS $$
DECLARE
  c_any_crashes      CONSTANT integer := 2147483647;
  -- Polls are frequent for a second after a delivery, when more events are likely. An idle outbox is polled less often.
  c_min_poll_seconds CONSTANT double precision := (
    SELECT CASE WHEN max(accepted_at) > statement_timestamp() - interval '1 second' THEN 0.005 ELSE 0.025 END
    FROM destinations
  );
  c_max_poll_seconds CONSTANT double precision := 0.25;
  -- A long transaction elsewhere can make polls slow. The pause grows by this multiple of the time that a poll took.
  c_backoff_factor   CONSTANT integer := 4;
  -- Waiting uses at most half of a timeout, so the rest of the claim has time. PostgreSQL 17 added transaction_timeout.
  c_wait_until       CONSTANT timestamptz := statement_timestamp() + least(
    p_wait_ms * interval '1 millisecond',
    CAST(NULLIF(current_setting('statement_timeout'), '0') AS interval) / 2,
    CAST(NULLIF(current_setting('transaction_timeout', true), '0') AS interval) / 2
  );
  v_now              timestamptz;
  v_rerouted         boolean;
  v_due              text[];
BEGIN
  LOOP
    v_now := clock_timestamp();

    v_rerouted := has_events_to_route(v_now);
    IF v_rerouted THEN
      PERFORM reroute();
    END IF;

    v_due := ARRAY(
      SELECT name
      FROM destinations
      WHERE name = ANY (p_destinations)
        AND circuit_state(destinations, v_now) <> 'open'
        AND CASE
          WHEN floors_have_expired(floors_set_at) THEN true
          WHEN has_due_events(name, c_any_crashes) THEN true
          ELSE needs_claim(destinations, v_now)
        END
    );

    -- Never sleep while holding a destination lock, which reroute() takes.
    EXIT WHEN v_rerouted OR v_due <> '{}' OR v_now >= c_wait_until;

    PERFORM pg_sleep(least(
      c_min_poll_seconds + c_backoff_factor * extract(epoch FROM clock_timestamp() - v_now),
      c_max_poll_seconds,
      extract(epoch FROM c_wait_until - clock_timestamp())
    ));
  END LOOP;

  -- This is outside the loop, because a row stays locked even if it no longer matches when the wait for its lock ends.
  RETURN ARRAY(
    SELECT name
    FROM destinations
    WHERE name = ANY (v_due)
      AND circuit_state(destinations, v_now) <> 'open'
    ORDER BY name
    FOR UPDATE
  );
END $$;
