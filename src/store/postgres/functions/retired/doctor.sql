-- Used only by `outbox doctor` in earlier releases. It's similar to table_health() but also counts
-- orphans, which requires reading the whole queue.
CREATE OR REPLACE FUNCTION doctor()
RETURNS TABLE (trigger_on boolean, orphans bigint, oldest_transaction_ms bigint, dead_rows bigint)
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
    -- An orphan is a queue row for an event that was deleted manually.
    (
      SELECT count(*)
      FROM queue
      WHERE NOT EXISTS (SELECT 1 FROM events WHERE events.id = queue.event_id)
    ) AS orphans,
    -- Vacuum cannot remove rows that were deleted after the oldest transaction started.
    (
      SELECT CAST(extract(epoch FROM clock_timestamp() - min(xact_start)) * 1000 AS bigint)
      FROM pg_stat_activity
      WHERE datname = current_database()
        AND (backend_xmin IS NOT NULL OR backend_xid IS NOT NULL)
    ) AS oldest_transaction_ms,
    pg_stat_get_dead_tuples(CAST('queue' AS regclass)) AS dead_rows
$$;
