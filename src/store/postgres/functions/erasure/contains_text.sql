-- Returns whether p_text contains p_wanted, ignoring case and JSON escaping. This includes JSON
-- that's nested in a JSON string. p_wanted must not contain control characters. With p_is_whole, an
-- occurrence inside a longer word or address doesn't count (see whole_pattern.sql).
--
-- The text isn't parsed because jsonb rejects some valid payloads. Instead, this function decodes
-- only the Unicode escapes for characters in p_wanted and drops all other backslashes. It can run
-- for every event, so it omits the SET clause to avoid the overhead per call.
CREATE OR REPLACE FUNCTION contains_text(p_text text, p_wanted text, p_is_whole boolean)
RETURNS boolean
LANGUAGE plpgsql
IMMUTABLE
AS $$
DECLARE
  c_backslash CONSTANT text := chr(92);
  -- A placeholder for the start of a Unicode escape. JSON text cannot contain this control
  -- character unescaped.
  c_escape    CONSTANT text := chr(1);
  -- A placeholder for p_wanted.
  c_found     CONSTANT text := chr(3);
  -- Other encodings cannot represent the Greek letters and the other special characters below.
  c_is_utf8   CONSTANT boolean := getdatabaseencoding() = 'UTF8';
  v_text      text := lower(p_text);
  v_wanted    text := lower(p_wanted);
  v_final     text := '';
  v_sigma     text := '';
  v_irregular text := '';
  v_character text;
  v_code      integer;
  v_hex       text;
BEGIN
  -- redact passes null unless the erasure searches for text.
  IF p_wanted IS NULL THEN
    RETURN false;
  END IF;

  -- Sigma has a second lowercase form at the end of a word, so use the ordinary form everywhere.
  IF c_is_utf8 AND octet_length(v_wanted) > length(v_wanted) THEN
    v_final := convert_from(decode('cf82', 'hex'), 'UTF8');
    v_sigma := convert_from(decode('cf83', 'hex'), 'UTF8');
    v_wanted := replace(v_wanted, v_final, v_sigma);
    v_text := replace(v_text, v_final, v_sigma);
  END IF;

  IF (strpos(v_text, c_backslash) > 0) IS NOT TRUE AND (p_is_whole AND strpos(v_text, v_wanted) > 0) IS NOT TRUE THEN
    RETURN (strpos(v_text, v_wanted) > 0) IS TRUE;
  END IF;

  IF p_is_whole THEN
    -- The usual match is a complete JSON string, which needs no further work.
    IF strpos(v_text, '"' || v_wanted || '"') > 0 THEN
      RETURN true;
    END IF;

    -- A backslash can separate words, so keep it unless it escapes punctuation.
    v_text := replace(simplify_escapes(v_text), c_backslash || 'u', c_escape);
  ELSE
    v_text := replace(replace(v_text, c_backslash || 'u', c_escape), c_backslash, '');
  END IF;

  IF strpos(v_text, c_escape) > 0 THEN
    IF c_is_utf8 THEN
      -- These characters match a lowercase letter, but upper() does not return them for that letter.
      v_irregular := convert_from(decode(
        -- The final sigma, the titlecase digraphs, the theta symbol, the capital sharp s, and the
        -- ohm, kelvin and angstrom signs.
        'cf82c785c788c78bc7b2cfb4e1ba9ee284a6e284aae284ab'
        -- The Greek capitals with an iota subscript.
        || 'e1be88e1be89e1be8ae1be8be1be8ce1be8de1be8ee1be8fe1be98e1be99e1be9ae1be9be1be9ce1be9de1be9ee1be9f'
        || 'e1bea8e1bea9e1beaae1beabe1beace1beade1beaee1beafe1bebce1bf8ce1bfbc'
        -- The dotted capital I must be last because ICU lowercases it to two characters.
        || 'c4b0',
        'hex'
      ), 'UTF8');

      -- Keep only those that match a letter in p_wanted.
      v_irregular := translate(v_wanted, replace(lower(v_irregular), v_final, v_sigma), v_irregular);
      v_irregular := translate(v_irregular, v_wanted, '');
    END IF;

    FOREACH v_character IN ARRAY string_to_array(v_wanted || upper(v_wanted) || v_irregular, NULL) LOOP
      v_code := ascii(v_character);
      v_hex := lpad(to_hex(v_code), 4, '0');
      -- Keep an escape that p_wanted spells out, such as one copied from a payload.
      CONTINUE WHEN v_code <= 65535 AND strpos(v_wanted, 'u' || v_hex) > 0;

      v_text := replace(
        v_text,
        CASE
          WHEN v_code <= 65535 THEN c_escape || v_hex
          -- Characters outside the Basic Multilingual Plane are escaped as UTF-16 surrogate pairs.
          ELSE c_escape || to_hex(55296 + (v_code - 65536) / 1024) || c_escape || to_hex(56320 + v_code % 1024)
        END,
        replace(lower(v_character), v_final, v_sigma)
      );
    END LOOP;
  END IF;

  IF NOT p_is_whole THEN
    RETURN strpos(replace(v_text, c_escape, 'u'), replace(v_wanted, c_backslash, '')) > 0;
  END IF;

  v_text := replace(replace(v_text, c_escape, c_backslash || 'u'), c_found, ' ');
  v_text := replace(v_text, simplify_escapes(v_wanted), c_found);
  IF strpos(v_text, c_found) = 0 THEN
    RETURN false;
  END IF;

  -- ICU lowercases the dotted capital I to an i and a combining dot.
  RETURN v_text ~ whole_pattern(v_wanted, c_found || E'\\u0307?');
END $$;
