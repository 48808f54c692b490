-- Tells whether relays back off at p_now from a destination that responds, but has rejected all of their recent requests.
-- This only describes the outage. Relays treat it like any other.
CREATE OR REPLACE FUNCTION rejects_all(p_state destinations, p_now timestamptz)
RETURNS boolean
LANGUAGE sql
IMMUTABLE
SET search_path FROM CURRENT
AS $$
  SELECT destination_mode(p_state, p_now) IN ('backing_off', 'probing') AND NOT p_state.unavailable
$$;

GRANT EXECUTE ON FUNCTION rejects_all(destinations, timestamptz) TO outbox_operator;
