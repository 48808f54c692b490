-- Removes the value of a selector from read_selector() from the destinations' last errors, the reasons of their pauses, and the
-- low-water marks of keys.
CREATE OR REPLACE FUNCTION redact_destinations(p_selector jsonb)
RETURNS void
LANGUAGE plpgsql
SET search_path FROM CURRENT
AS $$
DECLARE
  -- redact_errors.sql explains this.
  c_min_value_chars CONSTANT integer := 6;
  v_destination     destinations%ROWTYPE;
BEGIN
  FOR v_destination IN
    SELECT *
    FROM destinations
    ORDER BY name
    FOR UPDATE
  LOOP
    CONTINUE WHEN (redact(v_destination.error, p_selector) <> v_destination.error) IS NOT TRUE;
    CONTINUE WHEN destination_mode(v_destination, now()) <> 'paused' AND length(p_selector ->> 'value') < c_min_value_chars;

    PERFORM replace_errors(ARRAY[v_destination.name], '[erased]');
  END LOOP;

  DELETE FROM key_floors
  WHERE ordering_key ~* (p_selector ->> 'pattern');
END $$;
