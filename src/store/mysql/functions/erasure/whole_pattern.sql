-- Returns a regular expression that matches p_pattern, which stands for the search text p_wanted,
-- except inside a longer word or email address. Such an occurrence is a partial match. Keep this
-- function in step with PostgreSQL's.
--
-- Only digits and the letters of scripts that use spaces continue a word, including when they're
-- escaped. In other scripts, a name is always attached to its neighbors.
CREATE FUNCTION outbox.whole_pattern(p_wanted TEXT, p_pattern TEXT)
RETURNS TEXT
NO SQL
BEGIN
  -- The first character is the placeholder that contains_text() uses for another occurrence. The
  -- gaps in the ranges are punctuation.
  DECLARE c_letter TEXT DEFAULT CONCAT(
    '[\\u00030-9a-z\\u00c0-\\u00d6\\u00d8-\\u00f6\\u00f8-\\u0588\\u0590-\\u05ff\\u0620-\\u0669',
    '\\u066e-\\u06d3\\u06d5-\\u0963\\u0966-\\u0dff\\u10a0-\\u135f\\u1e00-\\u1fff\\uac00-\\ud7ff]'
  );
  -- The same letters as JSON escapes.
  DECLARE c_escaped TEXT DEFAULT CONCAT(
    '\\\\u(?!00[df]7|058[9a-f]|06[01]|066[a-d]|06d4|096[45])',
    '(003[0-9]|00[46][1-9a-f]|00[57][0-9a]|00[c-f].|0[1-9a-d]..|10[a-f].|1[12ef]..|13[0-5].|a[c-f]..|[bc]...|d[0-7]..)'
  );
  -- The last character of an escape, such as the n of an escaped line break, isn't a letter.
  DECLARE c_previous TEXT DEFAULT CONCAT('(', c_letter, '(?<!\\\\[bfnrt]|%[0-7][0-9a-f]|\\\\u[0-9a-f]{4})|', c_escaped, ')');
  DECLARE c_next TEXT DEFAULT CONCAT('(', c_letter, '|\\\\*', c_escaped, '|%(c[3-9a-f]|d[0-9a-f]))');

  DECLARE v_continuing TEXT DEFAULT c_letter;
  DECLARE v_before, v_after TEXT;

  IF LOCATE('@', p_wanted) > 0 THEN
    SET v_continuing = CONCAT(c_letter, '|[@._-]');
    SET v_before = CONCAT(c_previous, '[.+\\u0027]?|[_-]');
    SET v_after = CONCAT('[._-]{0,2}', c_next);
  ELSEIF LOCATE(' ', p_wanted) > 0 THEN
    -- A hyphen continues a name, unless it attaches a number.
    SET v_before = CONCAT(c_previous, '((?<![0-9])-)?');
    SET v_after = CONCAT('(-(?![0-9]))?', c_next);
  ELSE
    -- A single word can also be part of an address.
    SET v_before = CONCAT(c_previous, '|[0-9a-z]@[0-9a-z.-]{0,32}');
    SET v_after = CONCAT(c_next, '|[0-9a-z._+-]{0,32}@[0-9a-z]');
  END IF;

  -- Start with p_pattern so that a large text doesn't exceed regexp_time_limit.
  RETURN CONCAT(
    p_pattern,
    IF(REGEXP_LIKE(LOWER(RIGHT(p_wanted, 1)), v_continuing), CONCAT('(?!', v_after, ')'), ''),
    IF(REGEXP_LIKE(LOWER(LEFT(p_wanted, 1)), v_continuing), CONCAT('(?<!(', v_before, ')', p_pattern, ')'), '')
  );
END
