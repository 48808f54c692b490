-- Returns whether p_text contains p_wanted, ignoring case and JSON escaping. This includes JSON
-- that's nested in a JSON string. p_wanted must not contain control characters.
--
-- The text isn't parsed because jsonb rejects some valid payloads. Instead, this function decodes
-- only the Unicode escapes for characters in p_wanted and drops all other backslashes. It runs for
-- every event, so it omits the SET clause to avoid the overhead per call.
CREATE OR REPLACE FUNCTION mentions(p_text text, p_wanted text)
RETURNS boolean
LANGUAGE plpgsql
IMMUTABLE
AS $$
DECLARE
  c_backslash CONSTANT text := chr(92);
  -- A placeholder for the start of a Unicode escape. JSON text cannot contain this control
  -- character unescaped.
  c_escape    CONSTANT text := chr(1);
  v_text      text := lower(p_text);
  v_character text;
  v_code      integer;
BEGIN
  IF (strpos(v_text, c_backslash) > 0) IS NOT TRUE THEN
    RETURN (strpos(v_text, lower(p_wanted)) > 0) IS TRUE;
  END IF;

  v_text := replace(replace(v_text, c_backslash || 'u', c_escape), c_backslash, '');

  IF strpos(v_text, c_escape) > 0 THEN
    FOREACH v_character IN ARRAY string_to_array(lower(p_wanted) || upper(p_wanted), NULL) LOOP
      v_code := ascii(v_character);
      v_text := replace(
        v_text,
        CASE
          WHEN v_code <= 65535 THEN c_escape || lpad(to_hex(v_code), 4, '0')
          -- Characters outside the Basic Multilingual Plane are escaped as UTF-16 surrogate pairs.
          ELSE c_escape || to_hex(55296 + (v_code - 65536) / 1024) || c_escape || to_hex(56320 + v_code % 1024)
        END,
        lower(v_character)
      );
    END LOOP;
  END IF;

  RETURN strpos(replace(v_text, c_escape, 'u'), replace(lower(p_wanted), c_backslash, '')) > 0;
END $$;
