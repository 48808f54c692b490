-- The values in key_locks begin with this number, so that writers need not step over the dead rows of earlier epochs: see
-- functions/lock_key_rows.sql. It may have any value while no writer is open, so a restore need not preserve it.
CREATE SEQUENCE key_lock_epoch AS bigint CACHE 1;
