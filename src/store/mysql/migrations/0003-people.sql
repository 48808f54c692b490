-- The audit log of operator actions.
CREATE TABLE IF NOT EXISTS outbox.audit (
  id      BIGINT       NOT NULL AUTO_INCREMENT PRIMARY KEY,
  at      DATETIME(3)  NOT NULL DEFAULT (UTC_TIMESTAMP(3)),
  actor   VARCHAR(255) NOT NULL CHECK (actor <> ''),
  action  VARCHAR(20)  NOT NULL,
  reason  TEXT         NOT NULL CHECK (reason <> ''),
  filter  JSON         NOT NULL,
  -- Identifies the call so that retrying it after a lost response doesn't repeat the action.
  request CHAR(36)     NOT NULL UNIQUE,
  -- The number of events that the action changed.
  events  INT          NOT NULL
)
//
-- The events that each action changed.
CREATE TABLE IF NOT EXISTS outbox.audit_events (
  event_id    CHAR(36)     NOT NULL,
  -- Refers to audit.id.
  act_id      BIGINT       NOT NULL,
  -- The event's destination after the action.
  destination VARCHAR(255) NOT NULL DEFAULT '',
  PRIMARY KEY (event_id, act_id, destination),
  KEY audit_act (act_id)
)
//
-- Heartbeats, with one row per relay or cleanup run. Rows are kept for a week.
CREATE TABLE IF NOT EXISTS outbox.passes (
  -- Identifies the run. On Lambda, this is the invocation's request ID.
  id         VARCHAR(255) NOT NULL PRIMARY KEY,
  kind       VARCHAR(20)  NOT NULL CHECK (kind IN ('relay', 'cleanup')),
  version    VARCHAR(255) NOT NULL,
  started_at DATETIME(3)  NOT NULL DEFAULT (UTC_TIMESTAMP(3)),
  -- Null if the run is still in progress or was killed.
  ended_at   DATETIME(3),
  -- Counts of the work that the run performed.
  totals     JSON,
  KEY passes_kind (kind, started_at)
)
