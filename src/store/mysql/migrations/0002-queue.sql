-- Each destination has its own queue, which works like an SQS FIFO queue. A relay claims events
-- under a lease and holds them until it settles them. If the lease expires first, another relay can
-- claim them. An event never overtakes an earlier event with the same ordering key.
--
-- The enqueue trigger adds an event to a queue, claim() leases it, and settle() removes it after
-- delivery.
--
-- Claims, settlements and operator actions lock the destination's row before reading its queue.
-- This is called the destination lock. A MySQL function has a single snapshot, which starts at its
-- first nonlocking SELECT, so it must lock all of its destinations before reading anything. See
-- lock_destinations.sql.

CREATE TABLE IF NOT EXISTS outbox.destinations (
  name         VARCHAR(255) NOT NULL PRIMARY KEY,
  -- Whether the current deployment includes this destination.
  configured   BOOLEAN      NOT NULL DEFAULT TRUE,
  -- Identifies the underlying resource, such as a queue, topic or bus.
  target       VARCHAR(2000),
  -- The end of the current backoff or pause, or of the lease for a relay's probes. Relays don't
  -- claim from this queue until then.
  paused_until DATETIME(3)  NOT NULL DEFAULT '1970-01-01',
  -- The number of consecutive times the circuit opened, or 0 if it's closed.
  failures     INT          NOT NULL DEFAULT 0,
  -- The reason for the latest backoff or pause.
  error_code   VARCHAR(2000),
  error        VARCHAR(2000),
  -- The time of the latest claim from which the destination accepted an event.
  accepted_at  DATETIME(3)
)
//
-- The destination '' is the unrouted queue, which holds events that don't match any route.
INSERT IGNORE INTO outbox.destinations (name, configured) VALUES ('', FALSE)
//
-- One row per route and destination. The rows for a route share a place, which is the route's
-- position in the configuration. An event uses the first route that matches its type.
CREATE TABLE IF NOT EXISTS outbox.routes (
  place       INT          NOT NULL,
  -- A LIKE pattern.
  event_type  VARCHAR(255) NOT NULL,
  destination VARCHAR(255) NOT NULL,
  -- Whether later events with the same key continue if an event fails.
  skips       BOOLEAN      NOT NULL,
  PRIMARY KEY (place, destination)
)
//
-- One row per event and destination, kept until the event is delivered or otherwise removed.
CREATE TABLE IF NOT EXISTS outbox.queue (
  -- The position in the queue. Within an ordering key, it follows commit order.
  seq             BIGINT       NOT NULL AUTO_INCREMENT,
  destination     VARCHAR(255) NOT NULL,
  event_id        CHAR(36)     NOT NULL,
  -- When the event can next be claimed. Null if the event has failed or is parked, which means that
  -- it's waiting for an earlier event with the same key or for a route.
  next_at         DATETIME(3),
  -- The time from which the event's age is measured.
  due_at          DATETIME(3)  NOT NULL,
  event_type      VARCHAR(255),
  -- When the event failed. A failed event waits for an operator.
  failed_at       DATETIME(3),
  -- Null if the event has no key, was scheduled, or was skipped or released to unblock its key.
  ordering_key    VARCHAR(255),
  -- Whether later events with the same key continue if this event fails.
  skips           BOOLEAN      NOT NULL,
  -- The event's estimated size in a claim's response.
  bytes           INT          NOT NULL,
  -- The attempts that count toward maxAttempts.
  attempts        INT          NOT NULL DEFAULT 0,
  -- All unsuccessful attempts, including those that don't count toward maxAttempts.
  tries           INT          NOT NULL DEFAULT 0,
  -- When the latest attempt was settled.
  tried_at        DATETIME(3),
  -- The number of consecutive leases that expired while holding this event, which suggests that it
  -- crashed the relay. Leases interrupted by a database restart don't count.
  crashes         INT          NOT NULL DEFAULT 0,
  suspect         BOOLEAN      AS (crashes > 0) STORED NOT NULL,
  -- The replay that queued the event, if any.
  replay_id       CHAR(36),
  -- Whether consumers should handle this replay even if they already handled the event.
  again           BOOLEAN      NOT NULL DEFAULT FALSE,
  -- Whether an operator acknowledged the event, which excludes it from alarms.
  acknowledged    BOOLEAN      NOT NULL DEFAULT FALSE,
  last_error_code VARCHAR(2000),
  last_error      VARCHAR(2000),
  PRIMARY KEY (seq, destination),
  UNIQUE KEY queue_event (event_id, destination),
  KEY queue_next (destination, suspect, next_at, seq),
  KEY queue_key (destination, ordering_key, seq),
  KEY queue_failed (failed_at)
)
//
-- The events that relays hold, with one row per claim and destination. This lets a claim lease
-- events without updating their queue rows.
CREATE TABLE IF NOT EXISTS outbox.leases (
  destination VARCHAR(255) NOT NULL,
  -- Identifies the claim.
  token       CHAR(36)     NOT NULL,
  relay       VARCHAR(255) NOT NULL,
  taken_at    DATETIME(3)  NOT NULL,
  -- When the lease expires. A later claim then deletes this row and frees its remaining events.
  until       DATETIME(3)  NOT NULL,
  -- An array with the queue.seq of each event that isn't settled yet.
  events      JSON         NOT NULL,
  PRIMARY KEY (destination, token),
  KEY leases_token (token)
)
//
-- Records when and how an event left a queue. A replayed event has multiple receipts.
CREATE TABLE IF NOT EXISTS outbox.receipts (
  event_id          CHAR(36)     NOT NULL,
  destination       VARCHAR(255) NOT NULL,
  at                DATETIME(6)  NOT NULL,
  -- 'failed' records a failure that an operator later retried.
  outcome           VARCHAR(20)  NOT NULL CHECK (outcome IN ('delivered', 'discarded', 'rerouted', 'failed')),
  -- All attempts, including the successful one and those that don't count toward maxAttempts.
  attempts          INT          NOT NULL,
  replay_id         CHAR(36),
  -- Set for a delivery. Depending on the destination, it's a message ID, a Kafka partition and
  -- offset, or 'handed to Debezium'.
  broker_message_id VARCHAR(2000),
  -- The error from the latest unsuccessful attempt, even if the event was later delivered.
  error_code        VARCHAR(2000),
  error             VARCHAR(2000),
  -- seq, event_type and ordering_key are copied from the queue row.
  seq               BIGINT,
  event_type        VARCHAR(255),
  ordering_key      VARCHAR(255),
  -- The audit.id of the action that discarded, rerouted or retried the event.
  act_id            BIGINT,
  PRIMARY KEY (event_id, destination, at),
  KEY receipts_at (at)
)
//
-- The ordering key locks for release 0.1.0. Keys are hashed to 1,024 rows, so two keys can share a
-- lock, which a writer holds until its transaction ends. Later releases use writer_locks and need
-- this table only for transactions that started before the upgrade. See enqueue.sql.
CREATE TABLE IF NOT EXISTS outbox.key_locks (slot INT NOT NULL PRIMARY KEY)
//
INSERT IGNORE INTO outbox.key_locks
WITH RECURSIVE n AS (SELECT 0 AS i UNION ALL SELECT i + 1 FROM n WHERE i < 31) SELECT 32 * a.i + b.i FROM n a, n b
