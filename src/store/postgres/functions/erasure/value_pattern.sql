-- Returns a regular expression that matches any string in p_values. With p_whole_words, 42 matches
-- in "order-42" but not in "1420".
CREATE OR REPLACE FUNCTION value_pattern(p_values text[], p_whole_words boolean)
RETURNS text
LANGUAGE sql
IMMUTABLE
AS $$
  SELECT CASE WHEN p_whole_words THEN '(?<![0-9a-z])(' || escaped.choices || ')(?![0-9a-z])' ELSE escaped.choices END
  FROM (
    SELECT string_agg(regexp_replace(given, E'\\W', E'\\\\\\&', 'g'), '|') AS choices
    FROM unnest(p_values) AS given
  ) AS escaped
$$;
