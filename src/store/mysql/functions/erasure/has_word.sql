-- Tells whether the JSON text p_text contains p_word in any case, with no letter or digit next to it.
--
-- The pattern of value_pattern() would exceed regexp_time_limit on a large text. One that begins with a fixed character does not.
CREATE FUNCTION outbox.has_word(p_text LONGTEXT, p_word TEXT)
RETURNS BOOLEAN
NO SQL
BEGIN
  -- This stands for the word. JSON text has no control characters of its own.
  DECLARE c_word CHAR(1) DEFAULT CHAR(1 USING utf8mb4);

  RETURN REGEXP_LIKE(REPLACE(LOWER(p_text), LOWER(p_word), c_word), CONCAT(c_word, '(?![0-9a-z])(?<![0-9a-z].)')) IS TRUE;
END
