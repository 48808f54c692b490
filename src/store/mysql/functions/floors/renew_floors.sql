-- Renews the expired floors (see renew_floor.sql) for p_destinations, a JSON array of names. The
-- caller must hold the destination locks.
--
-- A relay might stop after an empty claim that allowed all suspects (see claim.sql). Such a claim
-- must therefore also find events below the floors. It sets p_is_exhaustive, which additionally
-- renews every floor that has no due first attempts above it.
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
