-- Takes the destination locks of p_names, a JSON array of names. Everybody takes them in name order, which prevents deadlocks.
-- A function has only one snapshot, which begins with its first SELECT, so it must call this before it reads anything.
CREATE PROCEDURE outbox.lock_destinations(p_names JSON)
MODIFIES SQL DATA
BEGIN
  -- This UPDATE changes nothing. SELECT ... FOR UPDATE would ask for the privileges of the caller instead of the owner.
  UPDATE (
    SELECT DISTINCT given.name
    FROM JSON_TABLE(p_names, '$[*]' COLUMNS (name VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$')) given
    ORDER BY given.name
    LIMIT 10000 -- Without a limit, MySQL ignores the order of a derived table.
  ) wanted
  STRAIGHT_JOIN destinations destination FORCE INDEX (PRIMARY) -- A scan would lock the other destinations too.
    ON destination.name = wanted.name
  SET destination.failures = destination.failures;
END
