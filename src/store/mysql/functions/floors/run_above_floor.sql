-- Returns the seq of up to p_length events of a key as a JSON array if p_seq is its head, and otherwise NULL. It searches from
-- the key's low-water mark on.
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

  -- A row that was queued by hand may be below the mark, and must not be stranded there.
  SELECT events_of_key(p_destination, p_key, IF(v_floor <= p_seq, v_floor, c_no_floor), p_length)
  INTO v_run;

  RETURN IF(JSON_EXTRACT(v_run, '$[0]') = p_seq, v_run, NULL);
END
