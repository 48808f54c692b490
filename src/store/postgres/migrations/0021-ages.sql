-- Lets the monitor find each queue's oldest event without scanning the queue. Claims don't filter
-- on acknowledged, so the planner can't choose this index for them.
CREATE INDEX CONCURRENTLY queue_age ON queue (destination, failed_at, due_at) WHERE NOT acknowledged;
