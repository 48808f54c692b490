-- The threshold of the backlog age alarm, by which `outbox status` decides whether a backlog requires action.
ALTER TABLE outbox.meta ADD COLUMN backlog_age_seconds INT, ALGORITHM=INSTANT
