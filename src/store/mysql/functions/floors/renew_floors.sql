-- Renews the expired low-water marks of p_destinations, a JSON array of names. Call it under the destination locks.
--
-- A relay may take an empty claim that admits all suspects as proof that nothing is due, and end its pass. For such a claim,
-- p_is_exhaustive also renews each mark above which nothing is due.
CREATE PROCEDURE outbox.renew_floors(p_destinations JSON, p_is_exhaustive BOOLEAN)
MODIFIES SQL DATA
BEGIN
  DECLARE v_names JSON;
  DECLARE v_index INT DEFAULT 0;

  SELECT JSON_ARRAYAGG(destination.name)
  INTO v_names
  FROM destinations destination
  WHERE destination.name MEMBER OF (p_destinations)
    AND CASE
      WHEN destination.floor_next_at IS NULL THEN FALSE
      WHEN has_floor_expired(destination.floors_set_at) THEN TRUE
      ELSE p_is_exhaustive AND first_due_at(destination.name, 0, destination.floor_next_at) IS NULL
    END;

  WHILE v_index < JSON_LENGTH(v_names) DO
    CALL renew_floor(JSON_UNQUOTE(JSON_EXTRACT(v_names, CONCAT('$[', v_index, ']'))));
    SET v_index = v_index + 1;
  END WHILE;
END
