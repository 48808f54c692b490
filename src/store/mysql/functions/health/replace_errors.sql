-- Replaces the last error message or pause reason for each destination in p_destinations, a JSON
-- array of names, without changing the state of its circuit.
--
-- The caller must hold the locks for all destinations.
CREATE PROCEDURE outbox.replace_errors(p_destinations JSON, p_text VARCHAR(2000))
MODIFIES SQL DATA
BEGIN
  DECLARE v_states JSON;

  SELECT JSON_ARRAYAGG(JSON_ARRAY(name, CAST(paused_until AS CHAR), error_code))
  INTO v_states
  FROM destinations
  WHERE name MEMBER OF (p_destinations);

  -- The keep_pause trigger protects the reason while a destination is paused, so clear the pause
  -- and restore it. Other transactions never see the intermediate state.
  UPDATE destinations
  SET paused_until = '1970-01-01', error_code = NULL
  WHERE name MEMBER OF (p_destinations);

  UPDATE JSON_TABLE(v_states, '$[*]' COLUMNS (
    name VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$[0]',
    paused_until DATETIME(3) PATH '$[1]',
    error_code VARCHAR(2000) COLLATE utf8mb4_0900_bin PATH '$[2]'
  )) kept
  STRAIGHT_JOIN destinations destination FORCE INDEX (PRIMARY)
    ON destination.name = kept.name
  SET destination.paused_until = kept.paused_until,
      destination.error_code = kept.error_code,
      destination.error = p_text;
END
