-- Returns the event ID for a row in an adopted table. A UUID is used as is, and any other ID is
-- hashed to a version 8 UUID. A row without an ID gets a random UUID.
--
-- The hash includes the row's content because a table can reuse its IDs after TRUNCATE. Consumers
-- would otherwise skip the new events as duplicates.
CREATE OR REPLACE FUNCTION adopted_event_id(p_source text, p_source_id text, p_event_type text, p_payload text)
RETURNS uuid
LANGUAGE plpgsql
AS $$
DECLARE
  c_uuid     CONSTANT text := '^([0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|[0-9a-f]{32})$';
  -- Use the database encoding because converting to another encoding could fail for some
  -- characters.
  v_encoding name := getdatabaseencoding();
  v_hash     text;
BEGIN
  IF p_source_id IS NULL THEN
    RETURN gen_random_uuid();
  END IF;

  IF octet_length(p_source_id) IN (32, 36) AND p_source_id ~* c_uuid THEN
    RETURN CAST(p_source_id AS uuid);
  END IF;

  v_hash := concat_ws(
    ' ',
    p_source,
    encode(sha256(convert_to(p_source_id, v_encoding)), 'hex'),
    encode(sha256(convert_to(p_event_type, v_encoding)), 'hex'),
    encode(sha256(convert_to(p_payload, v_encoding)), 'hex')
  );
  v_hash := encode(sha256(convert_to(v_hash, v_encoding)), 'hex');
  RETURN CAST(substr(v_hash, 1, 12) || '8' || substr(v_hash, 14, 3) || '8' || substr(v_hash, 18, 15) AS uuid);
END $$;
