-- Chooses the events that a claim takes before those at the front of a queue: what an operator has sent, and then either probes
-- or up to p_retries events that were rejected before. Apart from probes, it chooses at most p_rows events. p_chosen is a JSON
-- array of their seq. Call it under the destination lock.
CREATE PROCEDURE outbox.choose_out_of_turn_d58e7f94(
  p_destination VARCHAR(255),
  p_rows INT,
  p_retries INT,
  p_in_flight JSON,
  OUT p_chosen JSON
)
MODIFIES SQL DATA
BEGIN
  DECLARE c_sent INT DEFAULT 1;
  DECLARE c_ordinary INT DEFAULT 0;
  DECLARE c_rejected INT DEFAULT -1;
  DECLARE c_probes INT DEFAULT 10;
  DECLARE c_beside_sent INT DEFAULT 2;
  DECLARE c_narrow_window INT DEFAULT 100;
  DECLARE c_wide_window INT DEFAULT 10000;
  -- After this many rejections without a delivery, retries are limited to c_probes in each pause.
  DECLARE c_max_rejections INT DEFAULT 20;
  DECLARE c_retry_pause_seconds INT DEFAULT 10;

  DECLARE v_is_probe, v_unavailable, v_retries_are_paused BOOLEAN;
  DECLARE v_rejections, v_retries, v_sent INT;

  SELECT failures > 0, unavailable, rejections, retries_paused_until > UTC_TIMESTAMP(3)
  INTO v_is_probe, v_unavailable, v_rejections, v_retries_are_paused
  FROM destinations
  WHERE name = p_destination;

  SET p_chosen = JSON_ARRAY();

  IF v_is_probe AND v_unavailable THEN
    -- Any one event shows whether a destination is available again.
    CALL choose_heads_64931839(p_destination, c_sent, 1, c_narrow_window, p_in_flight, p_chosen);
    CALL choose_heads_64931839(p_destination, c_ordinary, 1 - JSON_LENGTH(p_chosen), c_narrow_window, p_in_flight, p_chosen);
    CALL choose_heads_64931839(p_destination, c_rejected, 1 - JSON_LENGTH(p_chosen), c_narrow_window, p_in_flight, p_chosen);
  ELSE
    SET v_sent = IF(v_is_probe, GREATEST(1, p_rows - c_beside_sent), p_rows);
    CALL choose_heads_64931839(p_destination, c_sent, v_sent, v_sent + COALESCE(JSON_LENGTH(p_in_flight), 0), p_in_flight, p_chosen);
    SET v_sent = JSON_LENGTH(p_chosen);
    SET v_retries = LEAST(p_retries, p_rows - v_sent);

    IF v_is_probe AND v_sent > 0 THEN
      -- What an operator has sent takes the place of most probes, but must not keep new events from being tried.
      CALL choose_heads_64931839(p_destination, c_ordinary, c_beside_sent, c_wide_window, p_in_flight, p_chosen);
    ELSEIF v_is_probe THEN
      -- One probe is left for an event that was rejected before, in case the destination has been fixed for those.
      CALL choose_heads_64931839(p_destination, c_ordinary, c_probes - 1, c_wide_window, p_in_flight, p_chosen);
      CALL choose_heads_64931839(p_destination, c_rejected, c_probes - JSON_LENGTH(p_chosen), c_wide_window, p_in_flight, p_chosen);
    ELSEIF v_rejections < c_max_rejections THEN
      CALL choose_heads_64931839(p_destination, c_rejected, v_retries, v_retries + c_narrow_window, p_in_flight, p_chosen);
    ELSEIF NOT v_retries_are_paused THEN
      CALL choose_heads_64931839(p_destination, c_rejected, LEAST(v_retries, c_probes), c_wide_window, p_in_flight, p_chosen);

      UPDATE destinations destination
      SET destination.retries_paused_until = UTC_TIMESTAMP(3) + INTERVAL c_retry_pause_seconds SECOND
      WHERE destination.name = p_destination
        AND JSON_LENGTH(p_chosen) > v_sent;
    END IF;
  END IF;
END
