-- Returns a selector for redacting text that isn't known to be about the erased events. A short
-- value such as 77 is also part of unrelated names, such as INC-77, so the returned selector matches
-- it only where it stands alone. p_selector comes from read_selector().
CREATE OR REPLACE FUNCTION narrow_selector(p_selector jsonb)
RETURNS jsonb
LANGUAGE sql
IMMUTABLE
AS $$
  SELECT CASE
    WHEN length(p_selector ->> 'value') < 6 THEN p_selector || jsonb_build_object(
      'pattern', '(?<![0-9a-z][-_./:])' || (p_selector ->> 'pattern') || '(?![-_./:][0-9a-z])'
    )
    ELSE p_selector
  END
$$;
