-- Returns p_text without the value of a selector from read_selector(). If the value is there in an escaped form, nothing is kept.
CREATE OR REPLACE FUNCTION redact(p_text text, p_selector jsonb)
RETURNS text
LANGUAGE plpgsql
IMMUTABLE
AS $$
DECLARE
  v_text text := regexp_replace(p_text, p_selector ->> 'pattern', '[erased]', 'gi');
BEGIN
  RETURN CASE WHEN mentions(v_text, p_selector ->> 'containing') THEN '[erased]' ELSE v_text END;
END $$;
