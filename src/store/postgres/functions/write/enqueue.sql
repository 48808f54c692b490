-- Wait for all open transactions that wrote an event. Earlier releases locked ordering keys
-- differently, so writers using the old and new locks must never overlap.
LOCK TABLE events IN SHARE ROW EXCLUSIVE MODE;

-- Adds new events to their destinations' queues. The trigger runs once per INSERT or COPY
-- statement.
--
-- Ordering keys are locked before seq is allocated and remain locked until the transaction ends. As
-- a result, seq follows commit order within a key. A writer that waits 5 seconds for a key fails
-- with SQLSTATE 55P03.
CREATE OR REPLACE FUNCTION enqueue()
RETURNS trigger
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path FROM CURRENT
SET lock_timeout = '5s'
-- A session reuses the plan from its first write. If that was a bulk import, the plan's high cost
-- would trigger JIT compilation for every later INSERT.
SET jit = off
AS $$
DECLARE
  -- Matches a COPY statement, including one that starts with comment lines.
  c_copy_statement CONSTANT text := E'^(\\s|--[^\\n]*\\n)*COPY\\s';
  v_keys           text[];
BEGIN
  -- Skip events copied by a restore or by the initial sync of a logical subscriber, because both
  -- also copy the queue. Copied rows keep their original created_at, whereas new rows default to
  -- now(). If in doubt, queue the events, because a duplicate is better than a lost event.
  IF current_setting('session_replication_role') = 'replica' THEN
    IF NOT EXISTS (SELECT FROM new_events WHERE created_at = now())
      AND (
        -- A replication worker has no statement text.
        current_query() IS NULL
        OR current_query() ~* c_copy_statement
        -- Every pg_dump script disables both settings, including scripts that use INSERT.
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
    -- Omit the key of a scheduled event so that it does not block later events.
    CASE WHEN schedule.due_at IS NULL THEN event.ordering_key END,
    route.skips,
    answer_bytes(
      event.payload,
      concat(event.event_type, event.aggregate_type, event.aggregate_id, event.ordering_key, event.headers)
    )
  FROM (
    SELECT nextval('queue_seq') AS seq, clock_timestamp() AS now, *
    FROM new_events
    -- OFFSET 0 stops the planner from flattening this subquery, so an event has the same seq and
    -- time at every destination.
    OFFSET 0
  ) AS event
  -- Scheduled events are not ordered. Treat a keyed event as due now if available_at is at most one
  -- second ahead, so that rounding or clock skew cannot reorder it.
  CROSS JOIN LATERAL (
    SELECT CASE
      WHEN event.available_at > event.now + interval '1 second' THEN event.available_at
      WHEN event.available_at > event.now AND event.ordering_key IS NULL THEN event.available_at
    END AS due_at
  ) AS schedule
  CROSS JOIN LATERAL destinations_of(event.event_type, event.destination) AS route;

  RETURN NULL;
END $$;

-- Fire the trigger even if session_replication_role is set to replica. Otherwise, events written in
-- such a session would never be delivered. The ongoing changes that a logical subscriber applies
-- still aren't queued again, because they don't fire statement triggers.
ALTER TABLE events ENABLE ALWAYS TRIGGER enqueue;
