-- The relay's schedule, by which `outbox status` decides whether a pass is overdue.
ALTER TABLE outbox.meta ADD COLUMN profile VARCHAR(32), ALGORITHM=INSTANT
//
ALTER TABLE outbox.meta ADD COLUMN tick_seconds INT, ALGORITHM=INSTANT
//
-- A deployment of 0.2.0 to 0.4.2 creates a Debezium trigger that calls one of these, even if upgrades have skipped its release.
-- They keep INSERTs working then, and leave each event to the relay. A database that has the original procedures keeps them.
CREATE PROCEDURE outbox.hand_over_event(p_generation TEXT, p_id TEXT, p_type TEXT, p_key TEXT)
BEGIN
END
//
CREATE PROCEDURE outbox.hand_over_event_af33fa10(p_generation TEXT, p_id TEXT, p_type TEXT, p_key TEXT)
BEGIN
END
