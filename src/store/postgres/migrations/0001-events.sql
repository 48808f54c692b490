-- The outbox schema for PostgreSQL 13 or later.
--
-- The migrator runs these files with search_path set to the outbox's schema, so names are
-- unqualified. Functions capture that path using SET search_path FROM CURRENT. Each file is applied
-- atomically, apart from its concurrent index builds.

-- A single row with the schema version and the installation that this outbox belongs to.
CREATE TABLE meta (
  one               boolean NOT NULL DEFAULT true PRIMARY KEY CHECK (one),
  schema_version    integer NOT NULL,
  -- Relays older than this version refuse to run.
  min_relay_version text    NOT NULL,
  -- The installation that delivers these events, or null if none has been recorded yet.
  installation      text
);
INSERT INTO meta (schema_version, min_relay_version) VALUES (1, '0.1.0');

-- The events that services write. Rows are never updated.
CREATE TABLE events (
  id              uuid        NOT NULL PRIMARY KEY
                  -- Default to a UUIDv7. Time-ordered IDs keep the primary key compact and record
                  -- the order of the rows within one INSERT.
                  DEFAULT CAST(overlay(lpad(to_hex(CAST(extract(epoch FROM clock_timestamp()) * 4096000 AS bigint)), 15, '0') PLACING '7' FROM 13 FOR 0)
                               || substr(CAST(gen_random_uuid() AS text), 20) AS uuid),
  event_type      text        NOT NULL CONSTRAINT event_type_length CHECK (octet_length(event_type) BETWEEN 1 AND 255),
  event_version   integer     NOT NULL DEFAULT 1,
  aggregate_type  text        CONSTRAINT aggregate_type_length CHECK (octet_length(aggregate_type) <= 255),
  aggregate_id    text        CONSTRAINT aggregate_id_length CHECK (octet_length(aggregate_id) <= 255),
  -- Events with the same key are delivered in commit order.
  ordering_key    text        CONSTRAINT ordering_key_length CHECK (octet_length(ordering_key) BETWEEN 1 AND 255),
  -- Overrides the routes. If null, the routes determine the destinations.
  destination     text        CONSTRAINT destination_length CHECK (octet_length(destination) BETWEEN 1 AND 255),
  headers         text        CONSTRAINT headers_json_object CHECK (json_typeof(CAST(headers AS json)) = 'object')
                              CONSTRAINT headers_length CHECK (octet_length(headers) <= 8192),
  -- JSON, stored as text so that it's preserved byte for byte and any driver can pass a string
  -- without a cast. A bare JSON string is rejected because it usually means that the payload was
  -- encoded twice.
  payload         text        NOT NULL CONSTRAINT payload_json_not_string CHECK (json_typeof(CAST(payload AS json)) <> 'string'),
  idempotency_key text        CONSTRAINT idempotency_key_length CHECK (octet_length(idempotency_key) BETWEEN 1 AND 255),
  -- Schedules the event for a later time. If null, the event is due immediately.
  available_at    timestamptz,
  created_at      timestamptz NOT NULL DEFAULT now() CONSTRAINT created_at_finite CHECK (isfinite(created_at))
);
CREATE UNIQUE INDEX events_idempotency_key ON events (idempotency_key) WHERE idempotency_key IS NOT NULL;
-- These indexes let operators search for events. Each adds to the cost of an INSERT.
CREATE INDEX events_aggregate ON events (aggregate_id, created_at) WHERE aggregate_id IS NOT NULL;
CREATE INDEX events_key       ON events (ordering_key, created_at) WHERE ordering_key IS NOT NULL;
CREATE INDEX events_type      ON events (event_type, created_at);

-- A placeholder that allows the trigger to be created. enqueue.sql replaces it later in the
-- installation. Until then, every INSERT fails so that an event can't be stored without being
-- queued.
CREATE FUNCTION enqueue() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  RAISE EXCEPTION 'the outbox is being installed: try again when its migration has ended' USING ERRCODE = 'object_not_in_prerequisite_state';
END $$;
CREATE TRIGGER enqueue AFTER INSERT ON events
  REFERENCING NEW TABLE AS new_events FOR EACH STATEMENT EXECUTE FUNCTION enqueue();
