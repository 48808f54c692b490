-- Creates outbox and outbox_inbox in a local database. The first release used these table names in
-- its schema, which is called format 1. This supports test suites that start a new stack and run
-- SQL written for the first release.
CREATE SCHEMA IF NOT EXISTS {{old}};
GRANT USAGE ON SCHEMA {{old}} TO PUBLIC;

CREATE OR REPLACE VIEW {{old}}.outbox AS SELECT * FROM events;

CREATE TABLE IF NOT EXISTS {{old}}.outbox_inbox (
  event_id text NOT NULL PRIMARY KEY,
  handled_at timestamptz NOT NULL DEFAULT now()
);
