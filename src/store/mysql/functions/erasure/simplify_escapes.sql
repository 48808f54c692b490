-- Removes the differences between plain text, JSON and JSON that's nested in a JSON string. Each run
-- of backslashes becomes a single one, which is dropped before a quote or a slash. A regular
-- expression would exceed regexp_time_limit on a large payload.
CREATE FUNCTION outbox.simplify_escapes(p_text LONGTEXT)
RETURNS LONGTEXT
NO SQL
BEGIN
  DECLARE c_backslash CHAR(1) DEFAULT CHAR(92 USING utf8mb4);
  DECLARE c_apostrophe CHAR(1) DEFAULT CHAR(39 USING utf8mb4);

  DECLARE v_text LONGTEXT DEFAULT p_text;

  WHILE LOCATE(CAST(REPEAT(c_backslash, 2) AS BINARY), CAST(v_text AS BINARY)) > 0 DO
    SET v_text = REPLACE(v_text, REPEAT(c_backslash, 2), c_backslash);
  END WHILE;

  SET v_text = REPLACE(REPLACE(v_text, CONCAT(c_backslash, '"'), '"'), CONCAT(c_backslash, '/'), '/');
  RETURN REPLACE(v_text, CONCAT(c_backslash, c_apostrophe), c_apostrophe);
END
