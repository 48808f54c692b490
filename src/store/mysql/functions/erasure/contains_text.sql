-- Returns whether p_text contains p_wanted, ignoring case and JSON escaping. This includes JSON
-- that's nested in a JSON string. With p_is_whole, an occurrence inside a longer word or address
-- doesn't count (see whole_pattern.sql).
--
-- It decodes only the Unicode escapes for characters in p_wanted and drops all other backslashes. A
-- regular expression would exceed regexp_time_limit on a large payload.
CREATE FUNCTION outbox.contains_text(p_text LONGTEXT, p_wanted TEXT, p_is_whole BOOLEAN)
RETURNS BOOLEAN
NO SQL
BEGIN
  DECLARE c_backslash CHAR(1) DEFAULT CHAR(92 USING utf8mb4);
  -- A placeholder for the start of a Unicode escape. JSON text can't contain this control character
  -- unescaped.
  DECLARE c_escape CHAR(1) DEFAULT CHAR(1 USING utf8mb4);
  -- A placeholder for p_wanted.
  DECLARE c_found CHAR(1) DEFAULT CHAR(3 USING utf8mb4);
  -- Sigma has a second lowercase form at the end of a word, so use the ordinary form everywhere.
  DECLARE c_final_sigma CHAR(1) DEFAULT CONVERT(x'CF82' USING utf8mb4);
  DECLARE c_sigma CHAR(1) DEFAULT CONVERT(x'CF83' USING utf8mb4);
  -- These characters match a lowercase letter, but UPPER() doesn't return them for that letter: the
  -- final sigma, the titlecase digraphs, the theta symbol, the capital sharp s, the ohm, kelvin and
  -- angstrom signs, and the dotted capital I.
  DECLARE c_irregular VARCHAR(11) DEFAULT CONVERT(x'CF82C785C788C78BC7B2CFB4E1BA9EE284A6E284AAE284ABC4B0' USING utf8mb4);

  DECLARE v_wanted TEXT DEFAULT REPLACE(LOWER(p_wanted), c_final_sigma, c_sigma);
  DECLARE v_text LONGTEXT DEFAULT LOWER(p_text);
  DECLARE v_characters TEXT DEFAULT CONCAT(v_wanted, UPPER(p_wanted), UPPER(v_wanted), c_irregular);
  DECLARE v_character VARCHAR(1);
  DECLARE v_hex VARCHAR(8);
  -- Only a text with many thousands of partial matches exceeds regexp_time_limit. Treat it as a
  -- partial match, which the operator decides about.
  DECLARE regexp_timeout CONDITION FOR 3699;
  DECLARE EXIT HANDLER FOR regexp_timeout RETURN FALSE;

  IF NOT p_is_whole THEN
    SET v_text = REPLACE(REPLACE(v_text, CONCAT(c_backslash, 'u'), c_escape), c_backslash, '');
  ELSEIF LOCATE(CAST(CONCAT('"', v_wanted, '"') AS BINARY), CAST(v_text AS BINARY)) > 0 THEN
    -- The usual match is a complete JSON string, which needs no further work.
    RETURN TRUE;
  ELSE
    -- A backslash can separate words, so keep it unless it escapes punctuation.
    SET v_text = REPLACE(simplify_escapes(v_text), CONCAT(c_backslash, 'u'), c_escape);
  END IF;

  WHILE CHAR_LENGTH(v_characters) > 0 AND LOCATE(c_escape, v_text) > 0 DO
    SET v_character = LEFT(v_characters, 1);
    SET v_characters = REPLACE(v_characters, v_character, '');

    IF LOCATE(REPLACE(LOWER(v_character), c_final_sigma, c_sigma), v_wanted) > 0 THEN
      -- A character outside the Basic Multilingual Plane has eight hex digits and is escaped as a
      -- surrogate pair.
      SET v_hex = LOWER(HEX(CONVERT(v_character USING utf16)));
      -- Keep an escape that p_wanted spells out, such as one copied from a payload.
      IF LOCATE(CONCAT('u', v_hex), v_wanted) = 0 THEN
        SET v_text = REPLACE(
          v_text,
          CONCAT(c_escape, IF(LENGTH(v_hex) = 4, v_hex, CONCAT(LEFT(v_hex, 4), c_escape, RIGHT(v_hex, 4)))),
          LOWER(v_character)
        );
      END IF;
    END IF;
  END WHILE;

  IF LOCATE(c_sigma, v_wanted) > 0 THEN
    SET v_text = REPLACE(v_text, c_final_sigma, c_sigma);
  END IF;

  IF NOT p_is_whole THEN
    RETURN (LOCATE(CAST(REPLACE(v_wanted, c_backslash, '') AS BINARY), CAST(REPLACE(v_text, c_escape, 'u') AS BINARY)) > 0) IS TRUE;
  END IF;

  SET v_text = REPLACE(REPLACE(v_text, c_escape, CONCAT(c_backslash, 'u')), c_found, ' ');
  SET v_text = REPLACE(v_text, simplify_escapes(v_wanted), c_found);
  RETURN IF(LOCATE(c_found, v_text) > 0, REGEXP_LIKE(v_text, whole_pattern(v_wanted, c_found)), FALSE);
END
