-- The relay's schedule. `outbox status` uses it to decide whether a run is overdue.
ALTER TABLE meta ADD COLUMN profile text;
ALTER TABLE meta ADD COLUMN tick_seconds integer;
