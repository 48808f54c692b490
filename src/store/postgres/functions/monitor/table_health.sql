-- Returns three values for `outbox doctor`: whether the enqueue trigger is enabled, the age of the
-- oldest transaction in this database that can hold back vacuum, and the estimated number of dead
-- rows in the queue.
CREATE OR REPLACE FUNCTION table_health()
RETURNS TABLE (trigger_on boolean, oldest_transaction_ms bigint, dead_rows bigint)
LANGUAGE sql
STABLE
SECURITY DEFINER
SET search_path FROM CURRENT
AS $$
  SELECT
    EXISTS (
      SELECT 1
      FROM pg_trigger
      WHERE tgrelid = CAST('events' AS regclass)
        AND tgname = 'enqueue'
        AND tgenabled IN ('O', 'A')
    ) AS trigger_on,
    -- Vacuum cannot remove rows that were deleted after the oldest transaction started.
    (
      SELECT CAST(extract(epoch FROM clock_timestamp() - min(xact_start)) * 1000 AS bigint)
      FROM pg_stat_activity
      WHERE datname = current_database()
        AND (backend_xmin IS NOT NULL OR backend_xid IS NOT NULL)
        -- A vacuum can run for hours, but it doesn't prevent other vacuums from removing rows.
        AND pid NOT IN (SELECT pid FROM pg_stat_progress_vacuum)
    ) AS oldest_transaction_ms,
    pg_stat_get_dead_tuples(CAST('queue' AS regclass)) AS dead_rows
$$;

GRANT EXECUTE ON FUNCTION table_health() TO outbox_operator;
