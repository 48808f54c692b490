-- Returns whether the JSON text p_text contains p_word with no adjacent ASCII letter or digit,
-- ignoring case.
--
-- On large texts, the pattern from value_pattern() would exceed regexp_time_limit. This function
-- avoids that by using a pattern that starts with a fixed character.
CREATE FUNCTION outbox.has_word(p_text LONGTEXT, p_word TEXT)
RETURNS BOOLEAN
NO SQL
BEGIN
  -- A placeholder for the word. JSON text can't contain this control character unescaped.
  DECLARE c_word CHAR(1) DEFAULT CHAR(1 USING utf8mb4);

  RETURN REGEXP_LIKE(REPLACE(LOWER(p_text), LOWER(p_word), c_word), CONCAT(c_word, '(?![0-9a-z])(?<![0-9a-z].)')) IS TRUE;
END
