-- Gives a local database the names of format 1, for test suites that start a fresh stack and run the SQL of that release.
CREATE SCHEMA IF NOT EXISTS {{old}};
GRANT USAGE ON SCHEMA {{old}} TO PUBLIC;

CREATE OR REPLACE VIEW {{old}}.outbox AS SELECT * FROM events;

CREATE TABLE IF NOT EXISTS {{old}}.outbox_inbox (
  event_id text NOT NULL PRIMARY KEY,
  handled_at timestamptz NOT NULL DEFAULT now()
);
