-- Takes the lock of every destination, and sets p_names to a JSON array of their names. It reads before it locks, so it is only
-- for a caller under READ COMMITTED.
CREATE PROCEDURE outbox.lock_all_destinations(OUT p_names JSON)
MODIFIES SQL DATA
BEGIN
  SELECT JSON_ARRAYAGG(name)
  INTO p_names
  FROM destinations;

  CALL lock_destinations(p_names);
END
