-- Redacts each destination's last error or pause reason if it contains the selector's value. A
-- value shorter than c_min_value_chars is redacted only from the reason for an operator's pause.
-- p_selector comes from read_selector().
CREATE PROCEDURE outbox.redact_destinations(p_selector JSON)
MODIFIES SQL DATA
BEGIN
  -- A shorter value could match a status code or port in an error.
  DECLARE c_min_value_chars INT DEFAULT 6;
  -- Matches the reasons that a deployment uses to recognize its own pauses. A short value such as 1
  -- could accidentally match an ARN in such a reason, so these reasons aren't redacted for short
  -- values.
  DECLARE c_deployment TEXT DEFAULT
    '^(The destination has been renamed, and its|The bus or topic is new to this outbox)';

  DECLARE v_names, v_quoting JSON;

  CALL lock_all_destinations(v_names);

  SELECT JSON_ARRAYAGG(name)
  INTO v_quoting
  FROM destinations
  WHERE redact(error, narrow_selector(p_selector)) <> error
    AND (
      (destination_mode(failures, paused_until, error_code) = 'paused' AND error NOT REGEXP c_deployment)
      OR (CHAR_LENGTH(JSON_VALUE(p_selector, '$.value')) < c_min_value_chars) IS NOT TRUE
    );

  CALL replace_errors(v_quoting, '[erased]');
END
