-- Returns how long a destination's circuit stays open after p_now. It is 0 while it is half-open, and null while it is closed.
-- The caller provides the search path.
CREATE OR REPLACE FUNCTION backoff_left_ms(p_state destinations, p_now timestamptz)
RETURNS bigint
LANGUAGE sql
STABLE
AS $$
  -- After `outbox send`, or probes that were released unsent, paused_until is -infinity, which cannot be subtracted.
  SELECT CAST(extract(epoch FROM greatest(p_state.paused_until, p_now) - p_now) * 1000 AS bigint)
  WHERE destination_mode(p_state, p_now) <> 'up'
$$;
