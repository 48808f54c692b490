-- Hands new events over to Debezium within the writer's transaction. An event that's handed over
-- leaves its queue and gets a receipt, as if a relay had delivered it. Skipping an event is always
-- safe because it remains queued for the relay.
--
-- The hand_over trigger, which calls this function, is installed only if a deployment has a
-- Debezium destination. Triggers fire in name order, so enqueue() already locked the ordering keys
-- and queued the events. Other transactions can't see those rows yet, so no destination lock is
-- required.
CREATE OR REPLACE FUNCTION hand_over_events()
RETURNS trigger
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path FROM CURRENT
-- For an explanation of these planner settings, see claim.sql.
SET enable_indexscan = on
SET enable_seqscan = off
SET enable_bitmapscan = off
SET enable_tidscan = on
SET enable_sort = off
SET plan_cache_mode = force_generic_plan
SET jit = off
AS $$
DECLARE
  c_generation CONSTANT text := TG_ARGV[0];
  c_unrouted   CONSTANT text := '';
  -- Leave the rest of a long import to the relay. For each event, the search for an earlier event
  -- has to skip the queue rows that this transaction deleted for the same key, so the work keeps
  -- growing.
  c_give_up_at CONSTANT timestamptz := now() + interval '10 seconds';
  v_settings   record;
  v_event      record;
  v_row        tid;
BEGIN
  -- At other isolation levels, the snapshot can miss a queued event, and reading the queue can
  -- cause serialization failures.
  IF current_setting('transaction_isolation') <> 'read committed' THEN
    RETURN NULL;
  END IF;

  IF NOT logs_feed() THEN
    RETURN NULL;
  END IF;

  FOR v_settings IN
    SELECT settings.*
    FROM debezium_destinations AS settings
    JOIN destinations USING (name)
    WHERE settings.generation = c_generation
      AND destination_mode(destinations, clock_timestamp()) = 'up'
      -- Check the configured and target columns because deploying an earlier release updates them
      -- without updating this trigger.
      AND destinations.configured
      AND destinations.target = 'debezium:' || settings.topic
  LOOP
    FOR v_event IN SELECT * FROM new_events LOOP
      EXIT WHEN clock_timestamp() > c_give_up_at;

      -- Check for an earlier event with the same key. Reading the destination queue and the
      -- unrouted queue in one statement ensures that an event is not missed while reroute() moves
      -- it.
      SELECT queued.ctid
      INTO v_row
      FROM queue AS queued
      LEFT JOIN LATERAL previous_in_key(queued.destination, queued.ordering_key, queued.seq) AS earlier ON true
      LEFT JOIN LATERAL previous_in_key(c_unrouted, queued.ordering_key, queued.seq) AS unrouted ON true
      WHERE queued.event_id = v_event.id
        AND queued.destination = v_settings.name
        AND queued.due_at <= clock_timestamp()
        AND earlier.seq IS NULL
        AND unrouted.seq IS NULL;

      CONTINUE WHEN NOT FOUND;
      CONTINUE WHEN NOT feed_event(v_event, v_settings);

      WITH handed_over AS (
        DELETE FROM queue
        WHERE ctid = v_row
        RETURNING *
      )
      INSERT INTO receipts (event_id, destination, at, outcome, attempts, broker_message_id, seq, event_type, ordering_key)
      SELECT event_id, destination, clock_timestamp(), 'delivered', 1, 'handed to Debezium', seq, event_type, ordering_key
      FROM handed_over;
    END LOOP;
  END LOOP;

  RETURN NULL;
END $$;
