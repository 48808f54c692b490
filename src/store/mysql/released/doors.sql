-- THE DOOR: locks the rows of these destinations (JSON list of names), in the order of their names. So nobody waits in a circle.
-- (An UPDATE that changes nothing: for SELECT ... FOR UPDATE MySQL asks for the rights of the caller, not of the function's owner.)
CREATE PROCEDURE outbox.doors(p_names JSON) MODIFIES SQL DATA
  UPDATE (SELECT DISTINCT n.name FROM JSON_TABLE(p_names, '$[*]' COLUMNS (name VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$')) n ORDER BY 1 LIMIT 10000) n
         STRAIGHT_JOIN destinations d FORCE INDEX (PRIMARY) ON d.name = n.name
     SET d.failures = d.failures
