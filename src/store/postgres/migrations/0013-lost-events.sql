-- Where the monitor's scan for lost events goes on: see functions/find_lost_events.sql. It has at most one row.
CREATE TABLE event_scan (
  one      boolean NOT NULL DEFAULT true PRIMARY KEY CHECK (one),
  -- Null means that the scan begins at the highest id.
  start_id uuid
);
