-- Ordering keys normally use advisory locks. While any transaction has too many keys for that,
-- writers lock a key by inserting a row here and immediately deleting it. Other transactions never
-- see the row, but inserting the same key makes them wait. See lock_ordering_keys.sql and
-- lock_key_rows.sql.
--
-- The table is unlogged to keep it out of the WAL and publications. Vacuum must not truncate it.
-- Truncation takes an exclusive lock, which would block writers.
CREATE UNLOGGED TABLE key_locks (
  ordering_key text COLLATE "C" NOT NULL PRIMARY KEY
) WITH (
  vacuum_truncate = off,
  autovacuum_vacuum_scale_factor = 0,
  autovacuum_vacuum_threshold = 5000,
  autovacuum_vacuum_cost_delay = 0
);
