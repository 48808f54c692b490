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
  -- A deployment recognizes its own pauses by their reasons, and a short value such as 1 can match an ARN in one by chance.
  c_deployment      CONSTANT text :=
    '^(The destination has been renamed, and its|The bus or topic is new to this outbox)';
  v_destination     destinations%ROWTYPE;
BEGIN
  FOR v_destination IN
    SELECT *
    FROM destinations
    ORDER BY name
    FOR UPDATE
  LOOP
    CONTINUE WHEN (redact(v_destination.error, p_selector) <> v_destination.error) IS NOT TRUE;
    CONTINUE WHEN length(p_selector ->> 'value') < c_min_value_chars
      AND (destination_mode(v_destination, now()) <> 'paused' OR v_destination.error ~ c_deployment);

    PERFORM replace_errors(ARRAY[v_destination.name], '[erased]');
  END LOOP;

  DELETE FROM key_floors
  WHERE ordering_key ~* (p_selector ->> 'pattern');
END $$;
