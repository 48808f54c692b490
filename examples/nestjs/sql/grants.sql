GRANT outbox_writer TO shop; -- the service
GRANT outbox_relay, outbox_cleanup, outbox_monitor TO shop; -- the embedded relay
GRANT USAGE ON SCHEMA outbox TO shop; -- the consumer
GRANT SELECT, INSERT, DELETE ON outbox.inbox_events TO shop;
