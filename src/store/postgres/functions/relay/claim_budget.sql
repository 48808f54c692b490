-- Works out how many events a claim may take from one queue, and how many of them may be retries. The claim has room for p_rows,
-- and claim.sql describes p_limits. "maxRows" applies only if p_is_ordinary, which is false for probes and suspects.
--
-- "maxPerSecond" is a token bucket that all relays share. Each claimed event moves rate_used_until on by its share of a second,
-- and a claim may move it up to c_rate_advance_ms into the future, so that none of the rate is lost between two claims.
--
-- The caller holds the destination lock, and p_state is its row. It runs with the search path and planner settings of claim().
CREATE OR REPLACE FUNCTION claim_budget(
  p_state destinations,
  p_now timestamptz,
  p_rows integer,
  p_limits jsonb,
  p_is_ordinary boolean,
  OUT max_rows integer,
  OUT max_retries integer
)
LANGUAGE plpgsql
AS $$
DECLARE
  c_rate_advance_ms CONSTANT integer := 150;
  c_retry_share     CONSTANT numeric := 0.25;
  v_max_per_second  integer := p_limits ->> 'maxPerSecond';
  v_used_ahead      interval := greatest(p_state.rate_used_until, p_now) - p_now;
BEGIN
  max_rows := least(p_rows, CASE WHEN p_is_ordinary THEN CAST(p_limits ->> 'maxRows' AS integer) END);
  max_retries := COALESCE(CAST(p_limits ->> 'maxRetries' AS integer), p_rows);

  IF v_max_per_second IS NOT NULL THEN
    max_rows := least(max_rows, 1 + floor(v_max_per_second * (c_rate_advance_ms / 1000.0 - extract(epoch FROM v_used_ahead))));

    -- Retries get only a share of the rate while others wait. Rounding at random keeps that share in claims of a single event.
    IF has_due_priority(p_state.name, 0, p_state.floor_next_at) THEN
      max_retries := least(max_retries, floor(max_rows * c_retry_share + random()));
    END IF;
  END IF;
END $$;
