-- Deletes these events from every table, and lets their keys continue. The caller is erase().
--
-- An event that lock_erasable() does not return is left whole and counted as held. Nothing here waits for a writer, or takes the
-- lock of an ordering key: removing an event cannot change the order of the others.
CREATE OR REPLACE FUNCTION erase_events(p_ids uuid[], OUT erased integer, OUT undelivered integer, OUT held integer)
LANGUAGE plpgsql
SET search_path FROM CURRENT
-- Relays wait for this function, so it must use the indexes whatever the statistics say. See claim.sql.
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

  -- These leases have expired.
  UPDATE leases
  SET events = ARRAY(SELECT event_id FROM unnest(events) AS event_id WHERE event_id <> ALL (v_ids))
  WHERE events && v_ids;

  -- A key's low-water marks hold the key. Deleting them only makes the search for the key's head longer.
  DELETE FROM key_floors
  WHERE destination = ANY (ARRAY(SELECT name FROM destinations))
    AND ordering_key = ANY (v_keys);

  -- The last error of a destination that has rejected one of the events may quote it. keep_pause protects an operator's reason.
  UPDATE destinations
  SET error = '[erased]'
  WHERE name = ANY (v_refusers)
    AND error <> '[erased]';

  UPDATE event_scan
  SET start_id = NULL
  WHERE start_id = ANY (v_ids);

  PERFORM forget_audited_events(v_ids);
  PERFORM redact_format1(NULL, v_ids);
END $$;
