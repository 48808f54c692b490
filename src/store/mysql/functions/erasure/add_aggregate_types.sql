-- Adds the aggregate types of a batch's events and rows from adopted tables to the JSON array
-- p_types. The result has a null element for the matches without a type, and is NULL if it's empty.
CREATE FUNCTION outbox.add_aggregate_types(p_types JSON, p_ids JSON, p_refused JSON, p_held JSON)
RETURNS JSON
READS SQL DATA
BEGIN
  -- Every step stores and returns the list, so keep it short.
  DECLARE c_max_types INT DEFAULT 20;

  DECLARE v_types JSON;

  SELECT JSON_ARRAYAGG(kept.name)
  INTO v_types
  FROM (
    SELECT known.name
    FROM JSON_TABLE(p_types, '$[*]' COLUMNS (name VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$')) known
    UNION
    SELECT event.aggregate_type
    FROM JSON_TABLE(p_ids, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
    STRAIGHT_JOIN events event FORCE INDEX (PRIMARY)
      ON event.id = item.id
    UNION
    SELECT LEFT(refused.aggregate_type, 255)
    FROM JSON_TABLE(p_refused, '$[*]' COLUMNS (id BIGINT PATH '$')) item
    STRAIGHT_JOIN refused_rows refused FORCE INDEX (PRIMARY)
      ON refused.id = item.id
    UNION
    SELECT LEFT(held.aggregate_type, 255)
    FROM JSON_TABLE(p_held, '$[*]' COLUMNS (position BIGINT PATH '$')) item
    STRAIGHT_JOIN held_rows held FORCE INDEX (held_rows_position)
      ON held.position = item.position
    ORDER BY name
    LIMIT c_max_types
  ) kept;

  RETURN v_types;
END
