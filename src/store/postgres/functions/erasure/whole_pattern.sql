-- Returns a regular expression that matches p_pattern, which stands for the search text p_wanted,
-- except inside a longer word or email address. Such an occurrence is a partial match. Keep this
-- function in step with MySQL's.
--
-- Only digits and the letters of scripts that use spaces continue a word, including when they're
-- escaped. In other scripts, a name is always attached to its neighbors.
CREATE OR REPLACE FUNCTION whole_pattern(p_wanted text, p_pattern text)
RETURNS text
LANGUAGE plpgsql
IMMUTABLE
AS $$
DECLARE
  -- The first character is the placeholder that contains_text() uses for another occurrence. The
  -- gaps in the ranges are punctuation.
  c_letter     CONSTANT text := E'[\\u00030-9a-z\\u00c0-\\u00d6\\u00d8-\\u00f6\\u00f8-\\u0588\\u0590-\\u05ff\\u0620-\\u0669'
    || E'\\u066e-\\u06d3\\u06d5-\\u0963\\u0966-\\u0dff\\u10a0-\\u135f\\u1e00-\\u1fff\\uac00-\\ud7ff]';
  -- The same letters as JSON escapes.
  c_escaped    CONSTANT text := E'\\\\u(?!00[df]7|058[9a-f]|06[01]|066[a-d]|06d4|096[45])'
    || '(003[0-9]|00[46][1-9a-f]|00[57][0-9a]|00[c-f].|0[1-9a-d]..|10[a-f].|1[12ef]..|13[0-5].|a[c-f]..|[bc]...|d[0-7]..)';
  -- The last character of an escape, such as the n of an escaped line break, is not a letter.
  c_previous   CONSTANT text := '(' || c_letter || E'(?<!\\\\[bfnrt]|%[0-7][0-9a-f]|\\\\u[0-9a-f]{4})|' || c_escaped || ')';
  c_next       CONSTANT text := '(' || c_letter || E'|\\\\*' || c_escaped || '|%(c[3-9a-f]|d[0-9a-f]))';
  v_continuing text := c_letter;
  v_before     text;
  v_after      text;
BEGIN
  IF strpos(p_wanted, '@') > 0 THEN
    v_continuing := c_letter || '|[@._-]';
    v_before := c_previous || '[.+'']?|[_-]';
    v_after := '[._-]{0,2}' || c_next;
  ELSIF strpos(p_wanted, ' ') > 0 THEN
    -- A hyphen continues a name, unless it attaches a number.
    v_before := c_previous || '((?<![0-9])-)?';
    v_after := '(-(?![0-9]))?' || c_next;
  ELSE
    -- A single word can also be part of an address.
    v_before := c_previous || '|[0-9a-z]@[0-9a-z.-]{0,32}';
    v_after := c_next || '|[0-9a-z._+-]{0,32}@[0-9a-z]';
  END IF;

  RETURN concat(
    CASE WHEN lower(left(p_wanted, 1)) ~ v_continuing THEN '(?<!' || v_before || ')' END,
    p_pattern,
    CASE WHEN lower(right(p_wanted, 1)) ~ v_continuing THEN '(?!' || v_after || ')' END
  );
END $$;
