-- Returns the text or NULL that the JSON object p_values has for a column, and p_stored if it does not name the column.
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
