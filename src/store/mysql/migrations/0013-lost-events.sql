-- Where the monitor's scan for lost events goes on: see functions/find_lost_events.sql. It has at most one row.
CREATE TABLE IF NOT EXISTS outbox.event_scan (
  one      BOOLEAN NOT NULL DEFAULT TRUE PRIMARY KEY CHECK (one = TRUE),
  -- Null means that the scan begins at the highest id.
  start_id CHAR(36)
)
//
-- A schema belongs to the whole server, so the outbox records the database that its first migration was connected to.
ALTER TABLE outbox.meta ADD COLUMN service_database VARCHAR(64), ALGORITHM=INSTANT
//
-- Whether a migration or relay that names another database is refused. Outboxes from before this version only warn.
ALTER TABLE outbox.meta ADD COLUMN refuses_other_databases BOOLEAN NOT NULL DEFAULT FALSE, ALGORITHM=INSTANT
