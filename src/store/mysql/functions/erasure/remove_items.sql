-- Returns the elements of the JSON array p_items that aren't in p_removed, or NULL if none are left.
CREATE FUNCTION outbox.remove_items(p_items JSON, p_removed JSON)
RETURNS JSON
NO SQL
BEGIN
  RETURN (
    SELECT JSON_ARRAYAGG(listed.item)
    FROM JSON_TABLE(p_items, '$[*]' COLUMNS (item JSON PATH '$')) listed
    WHERE (listed.item MEMBER OF (p_removed)) IS NOT TRUE
  );
END
