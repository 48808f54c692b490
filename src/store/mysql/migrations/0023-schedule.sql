-- The relay's schedule, by which `outbox status` decides whether a pass is overdue.
ALTER TABLE outbox.meta ADD COLUMN profile VARCHAR(32), ALGORITHM=INSTANT
//
ALTER TABLE outbox.meta ADD COLUMN tick_seconds INT, ALGORITHM=INSTANT
