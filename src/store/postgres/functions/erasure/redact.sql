-- Replaces the selector's value in p_text with '[erased]'. If the value of a "containing" selector
-- also appears in escaped form, the whole text is replaced. p_selector comes from read_selector().
CREATE OR REPLACE FUNCTION redact(p_text text, p_selector jsonb)
RETURNS text
LANGUAGE plpgsql
IMMUTABLE
AS $$
DECLARE
  v_text text := regexp_replace(p_text, p_selector ->> 'pattern', '[erased]', 'gi');
BEGIN
  IF contains_text(v_text, p_selector ->> 'containing', (p_selector ->> 'partialMatches' = 'keep') IS TRUE) THEN
    RETURN '[erased]';
  END IF;
  RETURN v_text;
END $$;
