-- A claim finds untried events without reading past those that were rejected, and those that an operator has sent before both.
ALTER TABLE outbox.queue ADD COLUMN priority TINYINT NOT NULL DEFAULT 0, ALGORITHM=INSTANT
//
ALTER TABLE outbox.queue ADD KEY queue_priority (destination, suspect, priority, next_at, seq), ALGORITHM=INPLACE, LOCK=NONE
