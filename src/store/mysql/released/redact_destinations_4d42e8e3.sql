-- Removes the value of a selector from read_selector() from the destinations' last errors, and from the reasons of their pauses.
CREATE PROCEDURE outbox.redact_destinations_4d42e8e3(p_selector JSON)
MODIFIES SQL DATA
BEGIN
  -- redact_errors.sql explains this.
  DECLARE c_min_value_chars INT DEFAULT 6;

  DECLARE v_names, v_quoting JSON;

  CALL lock_all_destinations_899d6381(v_names);

  SELECT JSON_ARRAYAGG(JSON_ARRAY(name, CAST(paused_until AS CHAR), error_code))
  INTO v_quoting
  FROM destinations
  WHERE redact_4bc441ff(error, p_selector) <> error
    AND (error_code = 'PausedByOperator' OR (CHAR_LENGTH(JSON_VALUE(p_selector, '$.value')) < c_min_value_chars) IS NOT TRUE);

  -- The trigger keep_pause allows no change during an operator's pause. Nobody else sees the row without its pause.
  UPDATE destinations
  SET paused_until = '1970-01-01', error_code = NULL
  WHERE name MEMBER OF (JSON_EXTRACT(v_quoting, '$[*][0]'));

  UPDATE JSON_TABLE(v_quoting, '$[*]' COLUMNS (
    name VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$[0]',
    paused_until DATETIME(3) PATH '$[1]',
    error_code VARCHAR(2000) COLLATE utf8mb4_0900_bin PATH '$[2]'
  )) kept
  STRAIGHT_JOIN destinations destination FORCE INDEX (PRIMARY)
    ON destination.name = kept.name
  SET destination.paused_until = kept.paused_until,
      destination.error_code = kept.error_code,
      destination.error = '[erased]';
END
