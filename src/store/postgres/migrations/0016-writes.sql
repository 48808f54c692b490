-- Values in key_locks are prefixed with this epoch so that writers don't have to scan dead rows
-- from earlier epochs. See lock_key_rows.sql. Any value is valid while no write transaction is
-- open, so a restore doesn't need to preserve it.
CREATE SEQUENCE key_lock_epoch AS bigint CACHE 1;
