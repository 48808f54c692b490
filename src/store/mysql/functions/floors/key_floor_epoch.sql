-- Returns the epoch of a queue's key_floors, or NULL if the queue has no low-water mark. A key's mark is valid only in the epoch
-- in which it was stored, so a new epoch invalidates all marks without deleting a row.
--
-- The epoch changes whenever the queue gets a mark after a break, so no key's mark survives a restore that has set seq back.
-- It also changes with each entry of the audit log, because a reroute, a replay or a repair can queue an event below a key's
-- mark. The routines of earlier releases write that log too, and a snapshot has the entry if it has the event.
CREATE FUNCTION outbox.key_floor_epoch(p_destination VARCHAR(255))
RETURNS VARCHAR(100)
READS SQL DATA
BEGIN
  -- Entries can commit out of order, so the highest id alone would miss one.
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
