-- Locks every destination and sets p_names to a JSON array of their names. The caller must use READ
-- COMMITTED because this procedure reads before it locks.
CREATE PROCEDURE outbox.lock_all_destinations(OUT p_names JSON)
MODIFIES SQL DATA
BEGIN
  SELECT JSON_ARRAYAGG(name)
  INTO p_names
  FROM destinations;

  CALL lock_destinations(p_names);
END
