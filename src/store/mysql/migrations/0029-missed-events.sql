-- The event types that each consumer must handle, and how far the monitor has checked them.
ALTER TABLE outbox.meta ADD COLUMN expected_consumers MEDIUMTEXT, ALGORITHM=INSTANT
//
ALTER TABLE outbox.event_scan ADD COLUMN consumer_positions TEXT, ALGORITHM=INSTANT
