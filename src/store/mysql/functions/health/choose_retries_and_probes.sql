-- Selects the preferred events, which a claim takes ahead of the oldest first attempts (see
-- lease_events.sql), and sets p_chosen to a JSON array of their seq values. Events that an operator
-- retried come first. They're followed by probes if the circuit is half-open, or by up to p_retries
-- previously rejected events if it's closed. Only probes can exceed p_rows.
--
-- The caller must hold the destination lock.
CREATE PROCEDURE outbox.choose_retries_and_probes(
  p_destination VARCHAR(255),
  p_rows INT,
  p_retries INT,
  p_in_flight JSON,
  OUT p_chosen JSON
)
MODIFIES SQL DATA
BEGIN
  DECLARE c_priority_operator INT DEFAULT 1;
  DECLARE c_priority_first_attempt INT DEFAULT 0;
  DECLARE c_priority_retry INT DEFAULT -1;
  DECLARE c_probes INT DEFAULT 10;
  DECLARE c_probes_for_new_events INT DEFAULT 2;
  -- The base number of events that choose_heads() examines at each end of the queue.
  DECLARE c_narrow_window INT DEFAULT 100;
  DECLARE c_wide_window INT DEFAULT 10000;

  DECLARE v_is_probe, v_has_failures, v_retries_are_delayed BOOLEAN;
  DECLARE v_retries, v_operator_rows INT;

  SELECT circuit_state(failures, paused_until) <> 'closed', rejections > 0, retries_paused_until > UTC_TIMESTAMP(3)
  INTO v_is_probe, v_has_failures, v_retries_are_delayed
  FROM destinations
  WHERE name = p_destination;

  SET p_chosen = JSON_ARRAY();

  IF v_is_probe AND NOT v_has_failures THEN
    -- A rejections count of 0 means that throttling opened the circuit (see update_circuit.sql). A
    -- single event is enough to test whether the destination is still throttling.
    CALL choose_heads(p_destination, c_priority_operator, 1, c_narrow_window, p_in_flight, p_chosen);
    CALL choose_heads(p_destination, c_priority_first_attempt, 1 - JSON_LENGTH(p_chosen), c_narrow_window, p_in_flight, p_chosen);
    CALL choose_heads(p_destination, c_priority_retry, 1 - JSON_LENGTH(p_chosen), c_narrow_window, p_in_flight, p_chosen);
  ELSE
    SET v_operator_rows = IF(v_is_probe, GREATEST(1, p_rows - c_probes_for_new_events), p_rows);
    CALL choose_heads(
      p_destination, c_priority_operator, v_operator_rows,
      GREATEST(c_narrow_window, v_operator_rows + COALESCE(JSON_LENGTH(p_in_flight), 0)), p_in_flight, p_chosen
    );
    SET v_operator_rows = JSON_LENGTH(p_chosen);
    SET v_retries = LEAST(p_retries, p_rows - v_operator_rows);

    IF v_is_probe AND v_operator_rows > 0 THEN
      -- Events that an operator retried replace most probes. Add a few first attempts so that the
      -- retried events can't prevent new events from being tried.
      CALL choose_heads(p_destination, c_priority_first_attempt, c_probes_for_new_events, c_wide_window, p_in_flight, p_chosen);
    ELSEIF v_is_probe THEN
      -- Reserve one probe for a previously rejected event in case the destination now accepts it.
      CALL choose_heads(p_destination, c_priority_first_attempt, c_probes - 1, c_wide_window, p_in_flight, p_chosen);
      CALL choose_heads(p_destination, c_priority_retry, c_probes - JSON_LENGTH(p_chosen), c_wide_window, p_in_flight, p_chosen);
    ELSEIF NOT v_retries_are_delayed THEN
      CALL choose_heads(p_destination, c_priority_retry, v_retries, v_retries + c_narrow_window, p_in_flight, p_chosen);
    END IF;
  END IF;
END
