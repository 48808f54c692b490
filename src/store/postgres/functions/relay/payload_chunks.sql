-- Returns up to p_count chunks of p_chars characters from a payload that is too large for a claim. Chunks are numbered from 0.
CREATE OR REPLACE FUNCTION payload_chunks(p_id uuid, p_first integer, p_count integer, p_chars integer)
RETURNS TABLE (chunk integer, chunks integer, part text)
LANGUAGE sql
STABLE
SECURITY DEFINER
SET search_path FROM CURRENT
AS $$
  -- MATERIALIZED and the concatenation decompress the payload once, not for each chunk.
  WITH whole AS MATERIALIZED (
    SELECT payload || '' AS payload, char_length(payload) AS characters
    FROM events
    WHERE id = p_id
  )
  SELECT
    p_first + i,
    (whole.characters + p_chars - 1) / p_chars,
    substr(whole.payload, (p_first + i) * p_chars + 1, p_chars)
  FROM whole
  CROSS JOIN generate_series(0, p_count - 1) AS i
  WHERE (p_first + i) * p_chars < whole.characters
  ORDER BY 1
$$;
