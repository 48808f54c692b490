-- Estimates the bytes that an event adds to the response of a claim: 300 for its fixed columns, plus its texts.
-- A payload above 48,000 bytes does not count, because the relay reads it with payload_chunks().
CREATE OR REPLACE FUNCTION answer_bytes(p_payload text, p_other text)
RETURNS integer
LANGUAGE sql
IMMUTABLE
AS $$
  SELECT 300 + octet_length(p_other) + CASE WHEN octet_length(p_payload) <= 48000 THEN octet_length(p_payload) ELSE 0 END
$$;
