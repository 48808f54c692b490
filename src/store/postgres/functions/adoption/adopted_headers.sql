-- Appends the source-id header to a JSON object without reformatting the existing text. If the
-- object already has that header, readers use the last occurrence. If p_source_id is null, no
-- header is added.
CREATE OR REPLACE FUNCTION adopted_headers(p_headers text, p_source_id text)
RETURNS text
LANGUAGE plpgsql
STABLE
AS $$
DECLARE
  v_header text := '"source-id":' || CAST(to_json(p_source_id) AS text);
BEGIN
  IF p_headers IS NULL OR p_headers ~ '^\s*(null|\{\s*\})\s*$' THEN
    RETURN '{' || v_header || '}';
  END IF;
  RETURN COALESCE(regexp_replace(p_headers, '\}\s*$', '') || ',' || v_header || '}', p_headers);
END $$;
