-- Redefines the format 1 status view using the current tables. The view has one row per event. If
-- the event has multiple destinations, the row describes one where it failed, otherwise one where
-- it's queued, and otherwise its latest delivery or discard.
CREATE OR REPLACE VIEW {{old}}.outbox_status AS
SELECT
  event.id,
  event.event_type,
  event.aggregate_type,
  event.aggregate_id,
  event.ordering_key,
  NULLIF(COALESCE(queued.destination, receipt.destination, event.destination), '') AS destination,
  CASE
    WHEN queued.failed_at IS NOT NULL THEN 'failed'
    WHEN queued.event_id IS NOT NULL THEN 'pending'
    WHEN receipt.outcome = 'discarded' THEN 'discarded'
    WHEN receipt.outcome = 'delivered' THEN 'published'
    ELSE 'unknown'
  END AS status,
  CASE
    WHEN queued.event_id IS NULL THEN NULL
    WHEN queued.failed_at IS NOT NULL THEN CASE WHEN queued.ordering_key IS NOT NULL THEN 'blocks its key' END
    WHEN queued.crashes > 0 THEN 'suspected: ' || queued.crashes || ' relays ended with it in hand'
    WHEN queued.due_at > statement_timestamp() THEN 'scheduled'
    WHEN queued.next_at > statement_timestamp() THEN 'backing off'
    WHEN queued.next_at IS NULL AND queued.destination <> '' THEN 'held by key'
    -- Avoid calling destination_mode() because readers might have only the SELECT privilege on this
    -- view.
    WHEN target.configured IS NOT TRUE OR target.paused_until > statement_timestamp()
      THEN 'held by destination:' || queued.destination
    ELSE 'ready'
  END AS detail,
  COALESCE(queued.attempts, receipt.attempts, 0) AS attempts,
  (SELECT CAST(count(*) AS integer) FROM audit WHERE action = 'replay' AND event_ids @> ARRAY[event.id]) AS replays,
  event.created_at,
  queued.due_at,
  CASE WHEN queued.next_at > least(queued.due_at, statement_timestamp()) THEN queued.next_at END AS retry_at,
  queued.failed_at,
  receipt.at AS delivered_at,
  receipt.broker_message_id,
  queued.last_error_code,
  queued.last_error,
  event.headers,
  octet_length(event.payload) AS payload_bytes,
  CAST(NULL AS smallint) AS shard,
  queued.seq
FROM events AS event
LEFT JOIN LATERAL (
  SELECT event_id, destination, seq, next_at, due_at, failed_at, ordering_key, attempts, crashes, last_error_code, last_error
  FROM queue
  WHERE event_id = event.id
  ORDER BY failed_at NULLS LAST, destination
  LIMIT 1
) AS queued ON true
LEFT JOIN destinations AS target ON target.name = queued.destination
LEFT JOIN LATERAL (
  SELECT destination, at, outcome, attempts, broker_message_id
  FROM receipts
  WHERE event_id = event.id
    AND outcome IN ('delivered', 'discarded')
    AND queued.event_id IS NULL
  ORDER BY at DESC
  LIMIT 1
) AS receipt ON true;
