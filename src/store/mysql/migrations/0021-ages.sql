-- The monitor finds the oldest event of each queue without reading the others.
ALTER TABLE outbox.queue ADD KEY queue_age (destination, acknowledged, failed_at, due_at), ALGORITHM=INPLACE, LOCK=NONE
