-- Replaces the text of the last error, or of the reason for a pause, at these destinations. Their circuits stay as they are.
-- The caller holds the destination locks and provides the search path.
CREATE OR REPLACE FUNCTION replace_errors(p_destinations text[], p_text text)
RETURNS void
LANGUAGE plpgsql
AS $$
DECLARE
  v_state destinations;
BEGIN
  FOR v_state IN SELECT * FROM destinations WHERE name = ANY (p_destinations) LOOP
    -- The trigger keep_pause allows no change during an operator's pause. Nobody else sees the row without its pause.
    UPDATE destinations
    SET paused_until = '-infinity', error_code = NULL
    WHERE name = v_state.name;

    UPDATE destinations
    SET paused_until = v_state.paused_until, error_code = v_state.error_code, error = p_text
    WHERE name = v_state.name;
  END LOOP;
END $$;
