-- Removes the differences between plain text, JSON and JSON that's nested in a JSON string. Each run
-- of backslashes becomes a single one, which is dropped before a quote or a slash.
CREATE OR REPLACE FUNCTION simplify_escapes(p_text text)
RETURNS text
LANGUAGE sql
IMMUTABLE
AS $$
  SELECT regexp_replace(regexp_replace(p_text, E'\\\\+', E'\\\\', 'g'), E'\\\\(["''/])', E'\\1', 'g')
$$;
