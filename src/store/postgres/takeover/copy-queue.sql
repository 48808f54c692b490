-- Copies the oldest rows from the old queue to the new queue. Within a key, seq follows commit
-- order, so a batch never skips an earlier event with the same key.
--
-- Rows that haven't failed are parked with a next_at in the far future because relays can't read
-- their events until move-table.sql moves the old outbox table to the new schema.
DO $$
DECLARE
  c_batch_rows CONSTANT integer := 5000;
BEGIN
  -- Prevent key floors from being raised because these rows get their seq without the key locks.
  PERFORM hold_key_floors();

  WITH oldest AS (
    SELECT head.event_id
    -- Read each shard and lane separately because only the primary key (shard, lane, seq) provides
    -- the order.
    FROM generate_series(0, 15) AS shards (shard)
    CROSS JOIN generate_series(0, 3) AS lanes (lane)
    CROSS JOIN LATERAL (
      SELECT event_id, seq
      FROM ONLY {{old}}.outbox_delivery
      WHERE shard = shards.shard
        AND lane = lanes.lane
      ORDER BY seq
      LIMIT c_batch_rows
    ) AS head
    ORDER BY head.seq
    LIMIT c_batch_rows
  ),
  removed AS (
    DELETE FROM ONLY {{old}}.outbox_delivery
    WHERE event_id = ANY (ARRAY(SELECT event_id FROM oldest))
    RETURNING *
  ),
  remembered AS (
    INSERT INTO {{old}}.outbox_takeover_copied
    SELECT * FROM removed
  ),
  numbered AS MATERIALIZED (
    SELECT nextval('queue_seq') AS new_seq, *
    FROM (SELECT * FROM removed ORDER BY seq) AS sorted
  ),
  queued AS (
    INSERT INTO queue (
      event_id, destination, seq, next_at, due_at, event_type, failed_at, ordering_key, skips, bytes,
      attempts, tries, tried_at, crashes, replay_id, last_error_code, last_error
    )
    SELECT
      delivery.event_id,
      -- If an event has no route, keep it at the destination of its last attempt so that it still
      -- blocks its key after routes are configured.
      COALESCE(NULLIF(route.destination, ''), delivery.last_destination, ''),
      delivery.new_seq,
      CASE WHEN delivery.failed_at IS NULL THEN {{parked}} END,
      delivery.due_at,
      event.event_type,
      delivery.failed_at,
      CASE
        WHEN delivery.blocks_key THEN delivery.ordering_key
        -- Clear the key for scheduled events and for failed events that were released or skipped.
        -- Neither kind blocks later events.
        WHEN delivery.failed_at IS NULL AND delivery.retry_at IS NULL THEN delivery.ordering_key
        WHEN delivery.retry_at <> delivery.due_at THEN delivery.ordering_key
      END,
      route.skips,
      delivery.row_bytes,
      delivery.attempts,
      delivery.attempts,
      COALESCE(delivery.failed_at, CASE WHEN delivery.attempts > 0 THEN now() END),
      -- Reset the crash count for unrouted events. reroute() skips suspects, so they would never
      -- get a destination.
      CASE WHEN route.destination = '' AND delivery.last_destination IS NULL THEN 0 ELSE delivery.starts END,
      -- A replay ID prevents a FIFO queue from dropping the message as a duplicate.
      CASE WHEN delivery.replays > 0 THEN gen_random_uuid() END,
      delivery.last_error_code,
      delivery.last_error
    FROM numbered AS delivery
    -- OFFSET 0 forces an index lookup. A hash join would read all events for each batch.
    LEFT JOIN LATERAL (SELECT event_type FROM {{old}}.outbox WHERE id = delivery.event_id OFFSET 0) AS event ON true
    CROSS JOIN LATERAL destinations_of(COALESCE(event.event_type, ''), delivery.destination) AS route
    ON CONFLICT DO NOTHING
  )
  UPDATE {{progress}} SET resume_at = (SELECT 'next batch' FROM oldest HAVING count(*) = c_batch_rows);
END $$;
