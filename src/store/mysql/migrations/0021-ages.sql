-- Lets the monitor find each queue's oldest event without scanning the queue.
ALTER TABLE outbox.queue ADD KEY queue_age (destination, acknowledged, failed_at, due_at), ALGORITHM=INPLACE, LOCK=NONE
