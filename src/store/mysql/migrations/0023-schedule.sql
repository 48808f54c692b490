-- The relay's schedule. `outbox status` uses it to decide whether a run is overdue.
ALTER TABLE outbox.meta ADD COLUMN profile VARCHAR(32), ALGORITHM=INSTANT
//
ALTER TABLE outbox.meta ADD COLUMN tick_seconds INT, ALGORITHM=INSTANT
//
-- Deploying a release from 0.2.0 to 0.4.2 creates a Debezium trigger that calls one of these
-- procedures, even if that release's routines were never installed. These empty versions keep
-- inserts working and leave each event queued for the relay. If the original procedures exist, they
-- aren't replaced.
CREATE PROCEDURE outbox.hand_over_event(p_generation TEXT, p_id TEXT, p_type TEXT, p_key TEXT)
BEGIN
END
//
CREATE PROCEDURE outbox.hand_over_event_af33fa10(p_generation TEXT, p_id TEXT, p_type TEXT, p_key TEXT)
BEGIN
END
