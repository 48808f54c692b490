-- Returns the equivalent spellings of an aggregate ID or ordering key. Libraries format UUIDs in
-- either lowercase or uppercase, so both are included for a UUID. Any other value has only one
-- spelling.
CREATE OR REPLACE FUNCTION spellings(p_value text)
RETURNS text[]
LANGUAGE sql
IMMUTABLE
AS $$
  SELECT CASE
    WHEN p_value ~* '^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$'
      THEN ARRAY(SELECT DISTINCT spelling FROM unnest(ARRAY[p_value, lower(p_value), upper(p_value)]) AS spelling ORDER BY 1)
    ELSE ARRAY[p_value]
  END
$$;
