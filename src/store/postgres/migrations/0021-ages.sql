-- The monitor finds the oldest event of each queue without reading the others. No claim can use an index with this condition.
CREATE INDEX CONCURRENTLY queue_age ON queue (destination, failed_at, due_at) WHERE NOT acknowledged;
