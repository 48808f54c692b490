-- While a bulk writer is active, writers lock an ordering key by inserting a row here and
-- immediately deleting it, so other transactions never see the row. See lock_ordering_keys.sql and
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
