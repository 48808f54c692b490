-- Tells whether reroute() should move an unrouted event at p_now. An event with an ordering key is never scheduled, so it is
-- moved even if the clock has stepped back since it became due. Otherwise later events of its key would overtake it.
--
-- The minute bounds the scan, which would otherwise read all scheduled events. The function has no SET clause, so the planner
-- inlines it into the calling statement.
CREATE OR REPLACE FUNCTION is_due_for_routing(p_next_at timestamptz, p_ordering_key text, p_now timestamptz)
RETURNS boolean
LANGUAGE sql
STABLE
AS $$
  SELECT p_next_at <= p_now + interval '1 minute'
    AND (p_next_at <= p_now OR p_ordering_key IS NOT NULL)
$$;
