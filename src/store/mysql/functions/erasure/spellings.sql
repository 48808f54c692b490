-- Returns a JSON array of the texts that an aggregate id or ordering key stands for. Libraries write a UUID in lower or in upper
-- case, and mean the same. Any other value stands only for itself.
CREATE FUNCTION outbox.spellings(p_value TEXT)
RETURNS JSON
NO SQL
BEGIN
  IF REGEXP_LIKE(p_value, '^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$', 'i') THEN
    -- An object has each key once.
    RETURN JSON_KEYS(JSON_OBJECT(p_value, 0, LOWER(p_value), 0, UPPER(p_value), 0));
  END IF;

  RETURN JSON_ARRAY(p_value);
END
