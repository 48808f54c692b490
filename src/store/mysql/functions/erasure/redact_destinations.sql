-- Removes the value of a selector from read_selector() from the destinations' last errors, and from the reasons of their pauses.
CREATE PROCEDURE outbox.redact_destinations(p_selector JSON)
MODIFIES SQL DATA
BEGIN
  -- redact_errors.sql explains this.
  DECLARE c_min_value_chars INT DEFAULT 6;
  -- A deployment recognizes its own pauses by their reasons, and a short value such as 1 can match an ARN in one by chance.
  DECLARE c_deployment TEXT DEFAULT
    '^(The destination has been renamed, and its|The bus or topic is new to this outbox)';

  DECLARE v_names, v_quoting JSON;

  CALL lock_all_destinations(v_names);

  SELECT JSON_ARRAYAGG(name)
  INTO v_quoting
  FROM destinations
  WHERE redact(error, p_selector) <> error
    AND (
      (destination_mode(failures, paused_until, error_code) = 'paused' AND error NOT REGEXP c_deployment)
      OR (CHAR_LENGTH(JSON_VALUE(p_selector, '$.value')) < c_min_value_chars) IS NOT TRUE
    );

  CALL replace_errors(v_quoting, '[erased]');
END
