-- The outbox schema for MySQL 8.0.31 or later (Aurora MySQL 3.07). All times are in UTC.
--
-- A line with two slashes ends a statement. MySQL commits each statement separately, so a migration
-- must be safe to run again after an interruption at any point.
--
-- Qualify object names with "outbox", which the migrator replaces with the configured schema name.
-- Names inside a routine don't need a qualifier.

-- Roles are shared by the whole server. Their privileges are in rights.sql and the function files.
CREATE ROLE IF NOT EXISTS outbox_writer, outbox_relay, outbox_cleanup, outbox_monitor, outbox_operator
//
-- A single row with the schema version and the installation that this outbox belongs to.
CREATE TABLE IF NOT EXISTS outbox.meta (
  one               BOOLEAN      NOT NULL DEFAULT TRUE PRIMARY KEY CHECK (one = TRUE),
  schema_version    INT          NOT NULL,
  -- Relays older than this version refuse to run.
  min_relay_version VARCHAR(255) NOT NULL,
  -- The installation that delivers these events, or null if none has been recorded yet.
  installation      VARCHAR(255)
)
//
INSERT IGNORE INTO outbox.meta (schema_version, min_relay_version) VALUES (1, '0.1.0')
//
-- The events that services write. Rows are never updated.
CREATE TABLE IF NOT EXISTS outbox.events (
  -- Defaults to a UUIDv7. Time-ordered IDs keep the primary key compact and record the order of the
  -- rows within one INSERT. UTC_TIMESTAMP() is fixed for the whole statement, so the expression
  -- adds the elapsed time using SYSDATE().
  id              CHAR(36)     NOT NULL PRIMARY KEY
                  DEFAULT (LOWER(CONCAT(INSERT(INSERT(LPAD(HEX((TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6))
                      + TIMESTAMPDIFF(MICROSECOND, NOW(6), SYSDATE(6))) * 4096 DIV 1000), 15, '0'), 13, 0, '-7'), 9, 0, '-'),
                    '-8', LEFT(HEX(RANDOM_BYTES(2)), 3), '-', HEX(RANDOM_BYTES(6))))),
  event_type      VARCHAR(255) NOT NULL CONSTRAINT event_type_length CHECK (OCTET_LENGTH(event_type) BETWEEN 1 AND 255),
  event_version   INT          NOT NULL DEFAULT 1,
  aggregate_type  VARCHAR(255) CONSTRAINT aggregate_type_length CHECK (OCTET_LENGTH(aggregate_type) <= 255),
  aggregate_id    VARCHAR(255) CONSTRAINT aggregate_id_length CHECK (OCTET_LENGTH(aggregate_id) <= 255),
  -- Events with the same key are delivered in commit order.
  ordering_key    VARCHAR(255) CONSTRAINT ordering_key_length CHECK (OCTET_LENGTH(ordering_key) BETWEEN 1 AND 255),
  -- Overrides the routes. If null, the routes determine the destinations.
  destination     VARCHAR(255) CONSTRAINT destination_length CHECK (OCTET_LENGTH(destination) BETWEEN 1 AND 255),
  headers         TEXT         CONSTRAINT headers_json_object CHECK (JSON_TYPE(headers) = 'OBJECT')
                               CONSTRAINT headers_length CHECK (OCTET_LENGTH(headers) <= 8192),
  -- JSON, stored as text so that it's preserved byte for byte. A bare JSON string is rejected
  -- because it usually means that the payload was encoded twice.
  payload         LONGTEXT     NOT NULL CONSTRAINT payload_json_not_string CHECK (JSON_TYPE(payload) <> 'STRING'),
  idempotency_key VARCHAR(255) CONSTRAINT idempotency_key_length CHECK (OCTET_LENGTH(idempotency_key) BETWEEN 1 AND 255),
  -- Schedules the event for a later time. If null, the event is due immediately.
  available_at    DATETIME(3),
  created_at      DATETIME(3)  NOT NULL DEFAULT (UTC_TIMESTAMP(3)),
  UNIQUE KEY events_idempotency_key (idempotency_key),
  -- These indexes let operators search for events.
  KEY events_aggregate (aggregate_id, created_at),
  KEY events_key (ordering_key, created_at),
  KEY events_type (event_type, created_at)
)
