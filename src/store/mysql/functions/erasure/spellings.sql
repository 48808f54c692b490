-- Returns a JSON array of the equivalent spellings of an aggregate ID or ordering key. Libraries
-- format UUIDs in either lowercase or uppercase, so both are included for a UUID. Any other value
-- has only one spelling.
CREATE FUNCTION outbox.spellings(p_value TEXT)
RETURNS JSON
NO SQL
BEGIN
  IF REGEXP_LIKE(p_value, '^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$', 'i') THEN
    -- Use object keys to remove duplicates.
    RETURN JSON_KEYS(JSON_OBJECT(p_value, 0, LOWER(p_value), 0, UPPER(p_value), 0));
  END IF;

  RETURN JSON_ARRAY(p_value);
END
