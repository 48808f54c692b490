-- Returns an ordering key's floor at a destination. This is a seq below which no event with that
-- key is queued, now or later in the same epoch (see key_floor_epoch.sql). If no floor is stored
-- for p_epoch, the result is lower than any seq. For details, see raise_key_floors.sql.
CREATE FUNCTION outbox.key_floor(p_destination VARCHAR(255), p_key VARCHAR(255), p_epoch VARCHAR(100))
RETURNS BIGINT
READS SQL DATA
BEGIN
  DECLARE c_no_floor BIGINT DEFAULT -9223372036854775807;
  DECLARE c_slots INT DEFAULT 16384;

  DECLARE v_floor BIGINT;

  SELECT COALESCE(MAX(known.seq), c_no_floor)
  INTO v_floor
  FROM key_floors known
  WHERE known.destination = p_destination
    AND known.slot = CRC32(p_key) % c_slots
    AND known.fingerprint = SHA2(CONCAT(p_epoch, p_key), 256);

  RETURN v_floor;
END
