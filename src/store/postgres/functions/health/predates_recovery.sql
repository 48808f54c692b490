-- Tells whether an event that became due at p_due_at is older than its destination's last recovery. update_circuit.sql explains
-- recoveries. It has no SET clause, so the planner inlines it into the calling statement.
CREATE OR REPLACE FUNCTION predates_recovery(p_state destinations, p_due_at timestamptz)
RETURNS boolean
LANGUAGE sql
IMMUTABLE
AS $$
  SELECT p_due_at <= p_state.recovered_at
$$;
