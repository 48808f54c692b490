-- The threshold of the backlog age alarm, by which `outbox status` decides whether a backlog requires action.
ALTER TABLE meta ADD COLUMN backlog_age_seconds integer;
