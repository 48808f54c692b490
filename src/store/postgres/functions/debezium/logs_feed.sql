-- Returns whether Debezium can read the feed's changes from the WAL. If it can't, any record
-- written to the feed would be lost.
CREATE OR REPLACE FUNCTION logs_feed()
RETURNS boolean
LANGUAGE plpgsql
STABLE
SET search_path FROM CURRENT
AS $$
DECLARE
  c_logged CONSTANT "char" := 'p';
BEGIN
  RETURN current_setting('wal_level') = 'logical'
    AND (SELECT relpersistence FROM pg_class WHERE oid = CAST('debezium_feed' AS regclass)) = c_logged;
END $$;
