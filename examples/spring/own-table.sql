-- The PostgreSQL outbox table for OwnTableOrderService. Stop its poller, then adopt the table:
--
--   outbox adopt --table outbox_messages --map event_type=type --map ordering_key=customer \
--     --pending "sent_at IS NULL" --mark "sent_at = now()"
CREATE TABLE outbox_messages (
  id         uuid        PRIMARY KEY,
  type       text        NOT NULL,
  customer   text        NOT NULL,
  payload    text        NOT NULL,
  created_at timestamptz NOT NULL,
  sent_at    timestamptz
);
CREATE INDEX ON outbox_messages (created_at) WHERE sent_at IS NULL;
