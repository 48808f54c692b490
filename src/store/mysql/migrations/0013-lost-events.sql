-- The position where the monitor resumes its scan for lost events. The table has at most one row.
-- See find_lost_events.sql.
CREATE TABLE IF NOT EXISTS outbox.event_scan (
  one      BOOLEAN NOT NULL DEFAULT TRUE PRIMARY KEY CHECK (one = TRUE),
  -- If null, the scan starts at the highest ID.
  start_id CHAR(36)
)
//
-- The database that the first migration connected to. A MySQL schema belongs to the whole server,
-- so services with different databases could otherwise share an outbox without noticing.
ALTER TABLE outbox.meta ADD COLUMN service_database VARCHAR(64), ALGORITHM=INSTANT
//
-- Whether to reject a migration or relay that specifies a different database. Outboxes created
-- before this schema version only produce a warning.
ALTER TABLE outbox.meta ADD COLUMN refuses_other_databases BOOLEAN NOT NULL DEFAULT FALSE, ALGORITHM=INSTANT
