-- Chooses the events that a claim takes before the first attempts at the front of a queue. Events that an operator has sent come
-- first. If the circuit is half-open, probes follow. If it is closed, up to p_retries retries of rejected events follow. Apart
-- from probes, it chooses at most p_rows events. p_chosen is a JSON array of their seq.
--
-- Call it under the destination lock.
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
  -- choose_heads() looks at this many events at each end of the queue.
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
    -- Without consecutive failures, throttling has opened the circuit. Any one event shows whether that is over.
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
      -- What an operator has sent takes the place of most probes, but must not keep new events from being tried.
      CALL choose_heads(p_destination, c_priority_first_attempt, c_probes_for_new_events, c_wide_window, p_in_flight, p_chosen);
    ELSEIF v_is_probe THEN
      -- One probe is left for an event that was rejected before, in case the destination has been fixed for those.
      CALL choose_heads(p_destination, c_priority_first_attempt, c_probes - 1, c_wide_window, p_in_flight, p_chosen);
      CALL choose_heads(p_destination, c_priority_retry, c_probes - JSON_LENGTH(p_chosen), c_wide_window, p_in_flight, p_chosen);
    ELSEIF NOT v_retries_are_delayed THEN
      CALL choose_heads(p_destination, c_priority_retry, v_retries, v_retries + c_narrow_window, p_in_flight, p_chosen);
    END IF;
  END IF;
END
