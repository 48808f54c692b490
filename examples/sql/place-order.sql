-- To publish an event, insert it in the same transaction as your business data. You can use any driver, without a library.
-- The service's database user needs the outbox_writer role: GRANT outbox_writer TO orders_service;

BEGIN;

INSERT INTO orders (id, customer_id, total) VALUES (42, 7, 19.90);

-- An event only requires a type and a JSON payload.
INSERT INTO outbox.events (event_type, payload) VALUES ('OrderCreated', '{"orderId": 42, "total": 19.90}');

-- Add an ordering key to publish a customer's events in commit order, and a traceparent header to propagate a trace.
INSERT INTO outbox.events (event_type, aggregate_type, aggregate_id, ordering_key, headers, payload)
VALUES ('OrderPriced', 'order', 'order-42', 'customer-7',
        '{"traceparent": "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"}',
        '{"orderId": 42, "total": 19.90}');

-- Ordering keys stay locked until the transaction ends, so insert events last, ideally in a single statement.
COMMIT;
