-- The relay's schedule, by which `outbox status` decides whether a pass is overdue.
ALTER TABLE meta ADD COLUMN profile text;
ALTER TABLE meta ADD COLUMN tick_seconds integer;
