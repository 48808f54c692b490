-- The event types that each consumer must handle, and how far the monitor has checked them.
ALTER TABLE meta ADD COLUMN expected_consumers text;
ALTER TABLE event_scan ADD COLUMN consumer_positions text;
