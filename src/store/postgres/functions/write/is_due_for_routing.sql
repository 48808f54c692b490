-- Returns whether reroute() should move an unrouted event at p_now. Queued events with an ordering
-- key are never scheduled, so they're moved even if the clock moved backward by up to a minute
-- after they became due. Otherwise, later events with the same key would overtake them.
--
-- The one-minute limit prevents the scan from reading all scheduled events. This function omits the
-- SET clause so that the planner can inline it.
CREATE OR REPLACE FUNCTION is_due_for_routing(p_next_at timestamptz, p_ordering_key text, p_now timestamptz)
RETURNS boolean
LANGUAGE sql
STABLE
AS $$
  SELECT p_next_at <= p_now + interval '1 minute'
    AND (p_next_at <= p_now OR p_ordering_key IS NOT NULL)
$$;
