-- Locks the destinations in p_names, a JSON array of names. To prevent deadlocks, all routines lock
-- destinations in name order.
--
-- A function that needs these locks must take them before reading anything. A function has a single
-- snapshot, which starts at its first SELECT.
CREATE PROCEDURE outbox.lock_destinations(p_names JSON)
MODIFIES SQL DATA
BEGIN
  -- Lock the rows using a no-op UPDATE. SELECT ... FOR UPDATE would check the caller's privileges
  -- instead of the definer's.
  UPDATE (
    SELECT DISTINCT given.name
    FROM JSON_TABLE(p_names, '$[*]' COLUMNS (name VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$')) given
    ORDER BY given.name
    LIMIT 10000 -- Without a LIMIT, MySQL ignores the ORDER BY in a derived table.
  ) wanted
  -- A scan would also lock other destinations.
  STRAIGHT_JOIN destinations destination FORCE INDEX (PRIMARY)
    ON destination.name = wanted.name
  SET destination.failures = destination.failures;
END
