-- Returns up to p_count chunks of p_chars characters from a payload that is too large for a claim. Chunks are numbered from 0.
CREATE OR REPLACE FUNCTION payload_chunks(p_id uuid, p_first integer, p_count integer, p_chars integer)
RETURNS TABLE (chunk integer, chunks integer, part text)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path FROM CURRENT
AS $$
DECLARE
  -- The concatenation decompresses the payload once, not for each chunk.
  v_rest text := (SELECT payload || '' FROM events WHERE id = p_id);
BEGIN
  chunk := p_first;
  chunks := (char_length(v_rest) + p_chars - 1) / p_chars;

  -- Avoid substr() and left(), which would rescan the text for every chunk. right() and varchar() scan only up to the cut.
  IF p_first > 0 THEN
    v_rest := right(v_rest, -p_first * p_chars);
  END IF;

  WHILE chunk < chunks AND chunk < p_first + p_count LOOP
    -- CAST requires a constant length, so call the function behind it. Its length argument includes a 4-byte header.
    part := pg_catalog."varchar"(CAST(v_rest AS varchar), p_chars + 4, true);
    RETURN NEXT;
    v_rest := right(v_rest, -p_chars);
    chunk := chunk + 1;
  END LOOP;
END $$;
