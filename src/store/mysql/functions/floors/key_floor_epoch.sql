-- Returns the current epoch for a destination's key floors (see key_floor.sql), or NULL if its
-- queue has no floor (see renew_floor.sql). A key floor is valid only in the epoch that stored it,
-- so a new epoch invalidates all key floors without deleting any rows.
--
-- The epoch changes in two cases:
--   1. The queue gets a new floor, or its floor is renewed after a long break. This prevents key
--      floors from surviving a restore that reset seq to a lower value.
--   2. An entry is added to the audit log. An operator's reroute, replay or repair can queue an
--      event below its key's floor. Routines from earlier releases also write these entries, and
--      any snapshot that includes the event includes the entry.
CREATE FUNCTION outbox.key_floor_epoch(p_destination VARCHAR(255))
RETURNS VARCHAR(100)
READS SQL DATA
BEGIN
  -- Sum the recent IDs because entries can commit out of order. The highest ID alone could miss
  -- one.
  DECLARE c_recent_entries INT DEFAULT 1000;

  DECLARE v_epoch VARCHAR(100);

  SELECT floor_period
  INTO v_epoch
  FROM destinations
  WHERE name = p_destination;

  IF v_epoch IS NOT NULL THEN
    SELECT CONCAT(v_epoch, '/', COALESCE(SUM(recent.id), 0), '/')
    INTO v_epoch
    FROM (
      SELECT audit.id
      FROM audit FORCE INDEX (PRIMARY)
      ORDER BY audit.id DESC
      LIMIT c_recent_entries
    ) recent;
  END IF;

  RETURN v_epoch;
END
