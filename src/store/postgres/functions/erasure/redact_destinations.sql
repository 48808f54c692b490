-- Redacts each destination's last error or pause reason if it contains the selector's value, and
-- deletes any key floors that contain it. A value shorter than c_min_value_chars is redacted only
-- from the reason for an operator's pause, but its key floors are still deleted. p_selector comes
-- from read_selector().
CREATE OR REPLACE FUNCTION redact_destinations(p_selector jsonb)
RETURNS void
LANGUAGE plpgsql
SET search_path FROM CURRENT
AS $$
DECLARE
  -- A shorter value could match a status code or port in an error.
  c_min_value_chars CONSTANT integer := 6;
  -- Matches the reasons that a deployment uses to recognize its own pauses. A short value such as 1
  -- could accidentally match an ARN in such a reason, so short values never cause these reasons to
  -- be redacted.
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
    CONTINUE WHEN (redact(v_destination.error, narrow_selector(p_selector)) <> v_destination.error) IS NOT TRUE;
    CONTINUE WHEN length(p_selector ->> 'value') < c_min_value_chars
      AND (destination_mode(v_destination, now()) <> 'paused' OR v_destination.error ~ c_deployment);

    PERFORM replace_errors(ARRAY[v_destination.name], '[erased]');
  END LOOP;

  DELETE FROM key_floors
  WHERE ordering_key ~* (p_selector ->> 'pattern');
END $$;
