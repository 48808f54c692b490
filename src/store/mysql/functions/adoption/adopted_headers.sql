-- Appends the source-id header to a JSON object without reformatting the existing text. If the
-- object already has that header, readers use the last occurrence. If p_source_id is null, no
-- header is added.
CREATE FUNCTION outbox.adopted_headers(p_headers LONGTEXT, p_source_id LONGTEXT)
RETURNS LONGTEXT
NO SQL
BEGIN
  DECLARE v_header LONGTEXT DEFAULT CONCAT('"source-id":', JSON_QUOTE(p_source_id));

  IF p_headers IS NULL OR JSON_TYPE(p_headers) = 'NULL' OR JSON_LENGTH(p_headers) = 0 THEN
    RETURN CONCAT('{', v_header, '}');
  END IF;
  RETURN COALESCE(
    CONCAT(LEFT(p_headers, CHAR_LENGTH(p_headers) - LOCATE('}', REVERSE(p_headers))), ',', v_header, '}'),
    p_headers
  );
END
