-- Priorities let a claim find first attempts without scanning rejected events, and put pending
-- events that an operator retried ahead of both. For the values, see lease_events.sql.
ALTER TABLE queue ADD COLUMN priority smallint NOT NULL DEFAULT 0;

-- The condition uses crashes instead of suspect so that a query matches either this index or
-- queue_next, and the planner can't choose the wrong one.
CREATE INDEX CONCURRENTLY queue_priority ON queue (destination, priority, next_at, seq) WHERE next_at IS NOT NULL AND crashes = 0;
