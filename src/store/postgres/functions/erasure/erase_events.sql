-- Deletes the specified events from every table and unblocks their ordering keys. If
-- lock_erasable() doesn't return an event, the event is left intact and counted as held. The caller
-- is erase().
--
-- This function never waits for a writer. It doesn't lock ordering keys because removing an event
-- can't change the order of the others.
CREATE OR REPLACE FUNCTION erase_events(p_ids uuid[], OUT erased integer, OUT undelivered integer, OUT held integer)
LANGUAGE plpgsql
SET search_path FROM CURRENT
-- Relays wait for this function, so force index scans regardless of statistics. For details, see
-- claim.sql.
SET enable_indexscan = on
SET enable_seqscan = off
AS $$
DECLARE
  v_ids          uuid[];
  v_refusers     text[];
  v_keys         text[];
  v_queue_names  text[];
  v_queue_keys   text[];
BEGIN
  v_ids := lock_erasable(p_ids);
  held := cardinality(p_ids) - cardinality(v_ids);

  WITH deleted AS (
    DELETE FROM events
    WHERE id = ANY (v_ids)
    RETURNING id
  )
  SELECT
    count(*),
    count(*) FILTER (WHERE NOT EXISTS (SELECT FROM receipts WHERE event_id = deleted.id AND outcome = 'delivered' OFFSET 0))
  INTO erased, undelivered
  FROM deleted;

  WITH dequeued AS (
    DELETE FROM queue
    WHERE event_id = ANY (v_ids)
    RETURNING destination, ordering_key, last_error AS error, true AS was_queued
  ),
  forgotten AS (
    DELETE FROM receipts
    WHERE event_id = ANY (v_ids)
    RETURNING destination, ordering_key, error, false
  )
  SELECT
    array_agg(DISTINCT destination) FILTER (WHERE error IS NOT NULL),
    array_agg(DISTINCT ordering_key) FILTER (WHERE ordering_key IS NOT NULL),
    array_agg(destination) FILTER (WHERE was_queued),
    array_agg(ordering_key) FILTER (WHERE was_queued)
  INTO v_refusers, v_keys, v_queue_names, v_queue_keys
  FROM (SELECT * FROM dequeued UNION ALL SELECT * FROM forgotten) AS removed;

  PERFORM wake(destination, array_agg(DISTINCT ordering_key))
  FROM unnest(v_queue_names, v_queue_keys) AS removed (destination, ordering_key)
  WHERE ordering_key IS NOT NULL
  GROUP BY destination;

  -- Remove the events from expired leases. lock_erasable() excluded any events in active leases.
  UPDATE leases
  SET events = ARRAY(SELECT event_id FROM unnest(events) AS event_id WHERE event_id <> ALL (v_ids))
  WHERE events && v_ids;

  -- Delete the floors for the ordering keys of the erased events. Each floor stores its ordering
  -- key, which might be personal data. Without a floor, searches for the oldest queued event with
  -- that key are only slower.
  DELETE FROM key_floors
  WHERE destination = ANY (ARRAY(SELECT name FROM destinations))
    AND ordering_key = ANY (v_keys);

  -- If a destination rejected one of these events, its last error might quote the event. The
  -- keep_pause trigger preserves the reason if an operator paused the destination.
  UPDATE destinations
  SET error = '[erased]'
  WHERE name = ANY (v_refusers)
    AND error <> '[erased]';

  -- Keep the rows because a consumer can still receive the events, and an operator might need to
  -- discard them. record_failure() stores a message only while it has a lock on the event.
  UPDATE consumer_failures
  SET message = NULL
  WHERE event_id = ANY (v_ids)
    AND message IS NOT NULL;

  UPDATE event_scan
  SET start_id = NULL
  WHERE start_id = ANY (v_ids);

  PERFORM forget_audited_events(v_ids);
  PERFORM redact_format1(NULL, v_ids);
END $$;
