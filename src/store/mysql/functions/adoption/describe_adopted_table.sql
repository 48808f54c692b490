-- Returns an adopted table's columns, default expressions and triggers as JSON, or NULL if the
-- table has no row in adoptions. An undone adoption keeps its row. The monitor and operators can't
-- read these from information_schema because they have no privileges on the service's tables.
--
-- The result includes only what this function's definer can see. The "account" field identifies the
-- definer, which is the user that ran the migration.
CREATE FUNCTION outbox.describe_adopted_table(p_schema VARCHAR(64), p_table VARCHAR(64))
RETURNS LONGTEXT
READS SQL DATA
BEGIN
  DECLARE v_schema VARCHAR(64) CHARACTER SET utf8mb3 COLLATE utf8mb3_bin DEFAULT p_schema;
  DECLARE v_table VARCHAR(64) CHARACTER SET utf8mb3 COLLATE utf8mb3_bin DEFAULT p_table;

  IF NOT EXISTS (SELECT 1 FROM adoptions WHERE source = CONCAT(p_schema, '.', p_table)) THEN
    RETURN NULL;
  END IF;

  RETURN JSON_OBJECT(
    'account', CONVERT(CURRENT_USER() USING utf8mb4),
    -- Look up the name separately. Any privilege on a table reveals its name, but only some
    -- privileges reveal its columns.
    'name', (
      SELECT CONVERT(t.table_name USING utf8mb4)
      FROM information_schema.tables t
      WHERE t.table_schema = v_schema
        AND t.table_name = v_table
    ),
    'columns', (
      SELECT JSON_OBJECTAGG(c.column_name, CONVERT(c.column_type USING utf8mb4))
      FROM information_schema.columns c
      WHERE c.table_schema = v_schema
        AND c.table_name = v_table
    ),
    'defaults', (
      SELECT JSON_OBJECTAGG(c.column_name, CONVERT(c.column_default USING utf8mb4))
      FROM information_schema.columns c
      WHERE c.table_schema = v_schema
        AND c.table_name = v_table
        AND c.extra LIKE '%DEFAULT_GENERATED%'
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
GRANT EXECUTE ON FUNCTION outbox.describe_adopted_table TO outbox_monitor, outbox_operator
