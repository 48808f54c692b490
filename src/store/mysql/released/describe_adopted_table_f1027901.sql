-- Returns the columns and triggers of an adopted table as JSON, for `outbox doctor`. information_schema hides them from an
-- operator, who has no privilege on the service's tables.
CREATE FUNCTION outbox.describe_adopted_table_f1027901(p_schema VARCHAR(64), p_table VARCHAR(64))
RETURNS LONGTEXT
READS SQL DATA
BEGIN
  DECLARE v_schema VARCHAR(64) CHARACTER SET utf8mb3 COLLATE utf8mb3_bin DEFAULT p_schema;
  DECLARE v_table VARCHAR(64) CHARACTER SET utf8mb3 COLLATE utf8mb3_bin DEFAULT p_table;

  IF NOT EXISTS (SELECT 1 FROM adoptions WHERE source = CONCAT(p_schema, '.', p_table)) THEN
    RETURN NULL;
  END IF;

  RETURN JSON_OBJECT(
    'columns', (
      SELECT JSON_OBJECTAGG(c.column_name, CONVERT(c.column_type USING utf8mb4))
      FROM information_schema.columns c
      WHERE c.table_schema = v_schema
        AND c.table_name = v_table
    ),
    'triggers', (
      SELECT JSON_ARRAYAGG(t.trigger_name)
      FROM information_schema.triggers t
      WHERE t.event_object_schema = v_schema
        AND t.event_object_table = v_table
    )
  );
END
//
GRANT EXECUTE ON FUNCTION outbox.describe_adopted_table_f1027901 TO outbox_operator
