-- One row per service table that was adopted using `outbox adopt`. Each INSERT into an adopted
-- table takes a shared lock on the table's row here. See adoption_state.sql.
CREATE TABLE IF NOT EXISTS outbox.adoptions (
  source     VARCHAR(255) NOT NULL PRIMARY KEY,
  state      VARCHAR(20)  NOT NULL CHECK (state IN ('moving', 'forwarding', 'undone')),
  revision   VARCHAR(64)  NOT NULL,
  definition MEDIUMTEXT   NOT NULL,
  changed_at DATETIME(3)  NOT NULL DEFAULT (UTC_TIMESTAMP(3))
)
//
-- The progress of each table's backfill. Each step of `outbox adopt` locks the table's row here
-- first.
CREATE TABLE IF NOT EXISTS outbox.adoption_moves (
  source VARCHAR(255) NOT NULL PRIMARY KEY,
  listed BIGINT,
  moved  BIGINT       NOT NULL DEFAULT 0
)
//
-- The keys of the rows that the backfill still has to send, in sending order.
CREATE TABLE IF NOT EXISTS outbox.pending_rows (
  source   VARCHAR(255) NOT NULL,
  position BIGINT       NOT NULL,
  row_key  TEXT         NOT NULL,
  PRIMARY KEY (source, position)
)
//
-- The rows that services inserted during a backfill. The mapped columns have no constraints so that
-- an invalid value can't fail the service's INSERT.
CREATE TABLE IF NOT EXISTS outbox.held_rows (
  source          VARCHAR(255) NOT NULL,
  position        BIGINT       NOT NULL AUTO_INCREMENT,
  source_id       LONGTEXT,
  is_sent         BOOLEAN      NOT NULL DEFAULT FALSE,
  held_at         DATETIME(3)  NOT NULL DEFAULT (UTC_TIMESTAMP(3)),
  reason          TEXT,
  event_type      LONGTEXT,
  event_version   LONGTEXT,
  aggregate_type  LONGTEXT,
  aggregate_id    LONGTEXT,
  ordering_key    LONGTEXT,
  destination     LONGTEXT,
  headers         LONGTEXT,
  payload         LONGTEXT,
  idempotency_key LONGTEXT,
  available_at    LONGTEXT,
  created_at      LONGTEXT,
  source_row      LONGTEXT,
  PRIMARY KEY (source, position),
  KEY held_rows_position (position),
  KEY held_rows_source_id (source_id(100))
)
//
-- Rows from adopted tables that couldn't be converted to events.
CREATE TABLE IF NOT EXISTS outbox.refused_rows (
  id              BIGINT       NOT NULL AUTO_INCREMENT PRIMARY KEY,
  source          VARCHAR(255) NOT NULL,
  source_id       LONGTEXT,
  event_id        CHAR(36)     NOT NULL,
  refused_at      DATETIME(3)  NOT NULL DEFAULT (UTC_TIMESTAMP(3)),
  reason          TEXT         NOT NULL,
  event_type      LONGTEXT,
  event_version   LONGTEXT,
  aggregate_type  LONGTEXT,
  aggregate_id    LONGTEXT,
  ordering_key    LONGTEXT,
  destination     LONGTEXT,
  headers         LONGTEXT,
  payload         LONGTEXT,
  idempotency_key LONGTEXT,
  available_at    LONGTEXT,
  created_at      LONGTEXT,
  source_row      LONGTEXT,
  KEY refused_rows_event (event_id)
)
