-- One row, which tells the trigger enqueue that its predecessor is gone: see functions/enqueue.sql.
CREATE TABLE IF NOT EXISTS outbox.trigger_version (
  one     BOOLEAN NOT NULL DEFAULT TRUE PRIMARY KEY,
  version INT     NOT NULL
)
//
-- The row must exist before a trigger looks for it, because under SERIALIZABLE that search would lock the gap.
INSERT IGNORE INTO outbox.trigger_version (version)
SELECT schema_version
FROM outbox.meta
