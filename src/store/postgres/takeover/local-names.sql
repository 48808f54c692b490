-- Adds the format 1 names to a local database. This supports test suites that start a new stack and
-- run SQL written for that release.
CREATE SCHEMA IF NOT EXISTS {{old}};
GRANT USAGE ON SCHEMA {{old}} TO PUBLIC;

CREATE OR REPLACE VIEW {{old}}.outbox AS SELECT * FROM events;

CREATE TABLE IF NOT EXISTS {{old}}.outbox_inbox (
  event_id text NOT NULL PRIMARY KEY,
  handled_at timestamptz NOT NULL DEFAULT now()
);
