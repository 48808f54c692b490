-- Removes the value of a selector from read_selector() from the destinations' last errors, and from the reasons of their pauses.
CREATE PROCEDURE outbox.redact_destinations(p_selector JSON)
MODIFIES SQL DATA
BEGIN
  -- redact_errors.sql explains this.
  DECLARE c_min_value_chars INT DEFAULT 6;

  DECLARE v_names, v_quoting JSON;

  CALL lock_all_destinations(v_names);

  SELECT JSON_ARRAYAGG(name)
  INTO v_quoting
  FROM destinations
  WHERE redact(error, p_selector) <> error
    AND (
      destination_mode(failures, paused_until, error_code) = 'paused'
      OR (CHAR_LENGTH(JSON_VALUE(p_selector, '$.value')) < c_min_value_chars) IS NOT TRUE
    );

  CALL replace_errors(v_quoting, '[erased]');
END
