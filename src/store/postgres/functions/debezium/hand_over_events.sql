-- Hands new events to Debezium in the transaction that writes them: an event leaves its queue and gets a receipt, as if a relay
-- had delivered it. Whatever this function skips stays queued for the relay, so skipping is always safe.
--
-- Its trigger, hand_over, exists only while a destination has the type debezium. Triggers fire in the order of their names, so
-- enqueue() has locked the ordering keys and queued the events. Nobody else can see those rows, so no lock is needed here.
CREATE OR REPLACE FUNCTION hand_over_events()
RETURNS trigger
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path FROM CURRENT
-- claim.sql explains these planner settings.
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
  -- Each event steps over the queue rows of its key that this transaction has deleted, so a long import is left to the relay.
  c_give_up_at CONSTANT timestamptz := now() + interval '10 seconds';
  v_settings   record;
  v_event      record;
  v_row        tid;
BEGIN
  -- At other levels, the snapshot can miss a queued event, and reading the queue can cause serialization failures.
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
      -- A deployment of an earlier release changes these two, but does not know this trigger.
      AND destinations.configured
      AND destinations.target = 'debezium:' || settings.topic
  LOOP
    FOR v_event IN SELECT * FROM new_events LOOP
      EXIT WHEN clock_timestamp() > c_give_up_at;

      -- One statement reads both queues, so it cannot miss an event that reroute() is moving from one to the other.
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
