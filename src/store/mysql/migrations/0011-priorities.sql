-- Priorities let a claim find first attempts without scanning rejected events, and put pending
-- events that an operator retried ahead of both. For the values, see lease_events.sql.
ALTER TABLE outbox.queue ADD COLUMN priority TINYINT NOT NULL DEFAULT 0, ALGORITHM=INSTANT
//
ALTER TABLE outbox.queue ADD KEY queue_priority (destination, suspect, priority, next_at, seq), ALGORITHM=INPLACE, LOCK=NONE
