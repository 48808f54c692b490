-- If p_seq is the oldest queued event for p_key, returns a JSON array with the seq values of up to
-- p_length of the key's events, starting with p_seq. Otherwise, returns NULL. The search starts at
-- the key's floor (see key_floor.sql).
CREATE FUNCTION outbox.run_above_floor(
  p_destination VARCHAR(255),
  p_key VARCHAR(255),
  p_seq BIGINT,
  p_length INT,
  p_epoch VARCHAR(100)
)
RETURNS JSON
READS SQL DATA
BEGIN
  DECLARE c_no_floor BIGINT DEFAULT -9223372036854775807;

  DECLARE v_floor BIGINT;
  DECLARE v_run JSON;

  SELECT key_floor(p_destination, p_key, p_epoch)
  INTO v_floor;

  -- Ignore a floor that's above p_seq. Otherwise, a manually queued row below the floor would never
  -- be claimed.
  SELECT events_of_key(p_destination, p_key, IF(v_floor <= p_seq, v_floor, c_no_floor), p_length)
  INTO v_run;

  RETURN IF(JSON_EXTRACT(v_run, '$[0]') = p_seq, v_run, NULL);
END
