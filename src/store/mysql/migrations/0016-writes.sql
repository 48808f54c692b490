-- A single row that tells the enqueue trigger whether the previous release's trigger has been
-- dropped. See enqueue.sql.
CREATE TABLE IF NOT EXISTS outbox.trigger_version (
  one     BOOLEAN NOT NULL DEFAULT TRUE PRIMARY KEY,
  version INT     NOT NULL
)
//
-- Insert the row before any trigger reads it. Under SERIALIZABLE, searching for a missing row would
-- lock a gap.
INSERT IGNORE INTO outbox.trigger_version (version)
SELECT schema_version
FROM outbox.meta
