-- The privileges of each role on tables and views. Each function file has the grants on its own routine.
--
-- This file is not run as it stands. grants.ts gives each privilege to the shared role that is named here and to the outbox's own
-- role.
GRANT INSERT, SELECT (id, idempotency_key) ON outbox.events TO outbox_writer
//
GRANT SELECT ON outbox.meta TO outbox_relay, outbox_cleanup, outbox_monitor, outbox_operator
//
GRANT SELECT ON outbox.events TO outbox_relay
//
GRANT SELECT ON outbox.backlog TO outbox_monitor, outbox_operator
//
GRANT SELECT ON outbox.routes TO outbox_monitor
//
GRANT SELECT ON outbox.debezium_destinations TO outbox_monitor
//
GRANT SELECT (id) ON outbox.refused_rows TO outbox_monitor
//
GRANT SELECT (source, is_sent, held_at) ON outbox.held_rows TO outbox_monitor
//
GRANT SELECT ON outbox.adoptions TO outbox_monitor
//
GRANT SELECT ON outbox.adoption_moves TO outbox_monitor
//
GRANT SELECT (consumer_positions) ON outbox.event_scan TO outbox_monitor
//
GRANT SELECT ON outbox.* TO outbox_operator
