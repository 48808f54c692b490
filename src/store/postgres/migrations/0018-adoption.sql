-- One row per service table that was adopted using `outbox adopt`.
CREATE TABLE adoptions (
  source     text        NOT NULL PRIMARY KEY,
  state      text        NOT NULL CHECK (state IN ('moving', 'forwarding', 'undone')),
  revision   text        NOT NULL,
  definition text        NOT NULL,
  changed_at timestamptz NOT NULL DEFAULT now()
);

-- The progress of each table's backfill. Each step of `outbox adopt` locks the table's row here
-- first.
CREATE TABLE adoption_moves (
  source text   NOT NULL PRIMARY KEY,
  listed bigint,
  moved  bigint NOT NULL DEFAULT 0
);

-- The keys of the rows that the backfill still has to send, in sending order.
CREATE TABLE pending_rows (
  source   text   NOT NULL,
  position bigint NOT NULL,
  row_key  text   NOT NULL,
  PRIMARY KEY (source, position)
);

-- The rows that services inserted during a backfill. The mapped columns have no constraints so that
-- an invalid value can't fail the service's INSERT.
CREATE TABLE held_rows (
  source          text        NOT NULL,
  position        bigint      NOT NULL GENERATED ALWAYS AS IDENTITY,
  source_id       text,
  is_sent         boolean     NOT NULL DEFAULT false,
  held_at         timestamptz NOT NULL DEFAULT now(),
  reason          text,
  event_type      text,
  event_version   text,
  aggregate_type  text,
  aggregate_id    text,
  ordering_key    text,
  destination     text,
  headers         text,
  payload         text,
  idempotency_key text,
  available_at    text,
  created_at      text,
  source_row      text,
  PRIMARY KEY (source, position)
);
-- Use a hash index because a long ID could exceed the size limit for a B-tree entry.
CREATE INDEX held_rows_source_id ON held_rows USING hash (source_id);

-- Rows from adopted tables that couldn't be converted to events. The adoption functions also use
-- this row type to pass rows to each other.
CREATE TABLE refused_rows (
  id              bigint      NOT NULL GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  source          text        NOT NULL,
  source_id       text,
  event_id        uuid        NOT NULL,
  refused_at      timestamptz NOT NULL DEFAULT now(),
  reason          text        NOT NULL,
  event_type      text,
  event_version   text,
  aggregate_type  text,
  aggregate_id    text,
  ordering_key    text,
  destination     text,
  headers         text,
  payload         text,
  idempotency_key text,
  available_at    text,
  created_at      text,
  source_row      text
);
CREATE INDEX refused_rows_event ON refused_rows (event_id);

-- forward_row() uses this sequence to restore the result of lastval() for the service. Its stored
-- value doesn't matter.
CREATE SEQUENCE kept_lastval AS bigint MINVALUE -9223372036854775808 CYCLE;
