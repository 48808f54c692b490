-- The audit log of operator actions.
CREATE TABLE audit (
  id        bigint      NOT NULL GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  at        timestamptz NOT NULL DEFAULT now(),
  actor     text        NOT NULL CHECK (actor <> ''),
  action    text        NOT NULL,
  reason    text        NOT NULL CHECK (reason <> ''),
  filter    json        NOT NULL,
  -- Identifies the call so that retrying it after a lost response doesn't repeat the action.
  request   uuid        NOT NULL UNIQUE,
  event_ids    uuid[]   NOT NULL,
  -- The destination of each event in event_ids after the action.
  destinations text[]   COLLATE "C",
  events       integer  NOT NULL GENERATED ALWAYS AS (cardinality(event_ids)) STORED
);
CREATE INDEX audit_events ON audit USING gin (event_ids);

-- Heartbeats, with one row per relay or cleanup run. Rows are kept for a week.
CREATE TABLE passes (
  -- Identifies the run. On Lambda, this is the invocation's request ID.
  id         text        NOT NULL PRIMARY KEY,
  kind       text        NOT NULL CHECK (kind IN ('relay', 'cleanup')),
  version    text        NOT NULL,
  started_at timestamptz NOT NULL DEFAULT clock_timestamp(),
  -- Null if the run is still in progress or was killed.
  ended_at   timestamptz,
  -- Counts of the work that the run performed.
  totals     json
);
