-- Earlier releases took other locks for ordering keys. This waits until no transaction that wrote an event is open, so holders of
-- the old and the new locks never run side by side.
LOCK TABLE events IN SHARE ROW EXCLUSIVE MODE;

-- Adds new events to the queues of their destinations. It runs once for each INSERT or COPY statement.
--
-- Ordering keys are locked before seq is drawn, and stay locked until the transaction ends. Within a key, seq therefore follows
-- the order of the commits. A writer that waits 5 seconds for a key fails with SQLSTATE 55P03.
CREATE OR REPLACE FUNCTION enqueue()
RETURNS trigger
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path FROM CURRENT
SET lock_timeout = '5s'
-- A session keeps the plan of its first statement. After a bulk import, every single INSERT would be compiled again.
SET jit = off
AS $$
DECLARE
  -- Matches a COPY statement, also after comment lines.
  c_copy_statement CONSTANT text := E'^(\\s|--[^\\n]*\\n)*COPY\\s';
  v_keys           text[];
BEGIN
  -- A restore, or the initial sync of a logical subscriber, copies the queue too, so its events must not be enqueued again.
  -- Copied rows bring their own created_at. In doubt an event is enqueued, because a duplicate is better than a loss.
  IF current_setting('session_replication_role') = 'replica' THEN
    IF NOT EXISTS (SELECT FROM new_events WHERE created_at = now())
      AND (
        -- A replication worker has no statement text.
        current_query() IS NULL
        OR current_query() ~* c_copy_statement
        -- Every script of pg_dump sets both, also one that uses INSERT.
        OR (current_setting('row_security') = 'off' AND current_setting('check_function_bodies') = 'off')
      )
    THEN
      RETURN NULL;
    END IF;
  END IF;

  v_keys := ARRAY(
    SELECT ordering_key
    FROM new_events
    WHERE ordering_key IS NOT NULL
  );
  IF cardinality(v_keys) > 0 THEN
    PERFORM lock_ordering_keys(CAST(TG_RELID AS bigint), v_keys);
  END IF;

  INSERT INTO queue (event_id, destination, seq, next_at, due_at, event_type, ordering_key, skips, bytes)
  SELECT
    event.id,
    route.destination,
    event.seq,
    COALESCE(schedule.due_at, event.now),
    COALESCE(schedule.due_at, event.now),
    event.event_type,
    -- A scheduled event must not block its key.
    CASE WHEN schedule.due_at IS NULL THEN event.ordering_key END,
    route.skips,
    answer_bytes(
      event.payload,
      concat(event.event_type, event.aggregate_type, event.aggregate_id, event.ordering_key, event.headers)
    )
  FROM (
    SELECT nextval('queue_seq') AS seq, clock_timestamp() AS now, *
    FROM new_events
    -- OFFSET 0 keeps this a subquery, so all destinations of an event get the same seq and time.
    OFFSET 0
  ) AS event
  -- A rounded "now", or that of another clock, can lie just ahead. It is no schedule, and must not cost an event its order.
  CROSS JOIN LATERAL (
    SELECT CASE
      WHEN event.available_at > event.now + interval '1 second' THEN event.available_at
      WHEN event.available_at > event.now AND event.ordering_key IS NULL THEN event.available_at
    END AS due_at
  ) AS schedule
  CROSS JOIN LATERAL destinations_of(event.event_type, event.destination) AS route;

  RETURN NULL;
END $$;

-- By default a trigger does not fire under session_replication_role = replica, and the event would never be delivered.
-- Changes that a logical subscriber applies fire no statement trigger, not even this one.
ALTER TABLE events ENABLE ALWAYS TRIGGER enqueue;
