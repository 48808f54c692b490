-- Tells whether low-water marks that were set at p_set_at must be renewed before a claim may use them. It is null without marks.
-- Their lifetime bounds the delay of an event that appears below them. They also expire if the clock has stepped back.
CREATE OR REPLACE FUNCTION floors_have_expired(p_set_at timestamptz)
RETURNS boolean
LANGUAGE sql
AS $$
  SELECT clock_timestamp() NOT BETWEEN p_set_at AND p_set_at + interval '2 seconds'
$$;
