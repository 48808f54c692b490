-- The threshold for the backlog age alarm. `outbox status` uses it to decide whether a backlog
-- requires action.
ALTER TABLE outbox.meta ADD COLUMN backlog_age_seconds INT, ALGORITHM=INSTANT
