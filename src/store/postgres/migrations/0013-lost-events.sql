-- The position where the monitor resumes its scan for lost events. The table has at most one row.
-- See find_lost_events.sql.
CREATE TABLE event_scan (
  one      boolean NOT NULL DEFAULT true PRIMARY KEY CHECK (one),
  -- If null, the scan starts at the highest ID.
  start_id uuid
);
