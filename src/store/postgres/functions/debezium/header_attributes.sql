-- Returns an event's headers as CloudEvents attributes, such as ,"xtenant":"a". It follows the same
-- rules as reduceHeaders() in src/destinations/shared.
--
-- Returns null if only the relay can encode the headers. This applies to escape sequences,
-- characters outside printable ASCII, values that aren't strings, names that start with a digit and
-- headers that would be renamed or dropped.
CREATE OR REPLACE FUNCTION header_attributes(p_headers text)
RETURNS text
LANGUAGE plpgsql
IMMUTABLE
SET search_path FROM CURRENT
AS $$
DECLARE
  c_backslash  CONSTANT text := chr(92);
  v_attributes text := '';
  v_name       text;
  v_value      json;
BEGIN
  -- Check this first because some escape sequences make json_each() raise an error.
  IF p_headers ~ '[^ -~]' OR strpos(p_headers, c_backslash) > 0 THEN
    RETURN NULL;
  END IF;

  FOR v_name, v_value IN
    SELECT lower(left(regexp_replace(header.key COLLATE "C", '[^A-Za-z0-9]', '', 'g'), 20)), header.value
    FROM json_each(CAST(p_headers AS json)) AS header
  LOOP
    IF json_typeof(v_value) <> 'string'
      OR v_name !~ '^[a-z]'
      OR strpos(v_attributes, ',"' || v_name || '":') > 0
      OR v_name IN (
        'specversion', 'id', 'source', 'type', 'time', 'subject', 'datacontenttype', 'dataschema', 'data',
        'partitionkey', 'eventversion', 'replayid', 'schemaurl', 'validate'
      )
    THEN
      RETURN NULL;
    END IF;
    v_attributes := v_attributes || ',"' || v_name || '":' || CAST(v_value AS text);
  END LOOP;

  RETURN v_attributes;
END $$;
