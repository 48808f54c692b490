-- Returns whether wal_level is logical and the feed is a logged table. Otherwise, Debezium can't
-- read the feed's changes, so any record written to it would be lost. This function doesn't check
-- the publication or the replication slot.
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
