-- A claim finds untried events without reading past those that were rejected, and those that an operator has sent before both.
ALTER TABLE queue ADD COLUMN priority smallint NOT NULL DEFAULT 0;

-- The condition names crashes instead of suspect, so that no statement can choose between this index and queue_next.
CREATE INDEX CONCURRENTLY queue_priority ON queue (destination, priority, next_at, seq) WHERE next_at IS NOT NULL AND crashes = 0;
