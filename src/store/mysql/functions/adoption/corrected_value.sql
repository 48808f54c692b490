-- Returns a column's corrected value from the JSON object p_values. The value can be text or NULL.
-- If p_values doesn't include the column, returns p_stored.
CREATE FUNCTION outbox.corrected_value(p_values JSON, p_column VARCHAR(64), p_stored LONGTEXT)
RETURNS LONGTEXT
NO SQL
BEGIN
  DECLARE v_value JSON DEFAULT JSON_EXTRACT(p_values, CONCAT('$.', p_column));

  IF v_value IS NULL THEN
    RETURN p_stored;
  END IF;
  RETURN IF(JSON_TYPE(v_value) = 'NULL', NULL, JSON_UNQUOTE(v_value));
END
