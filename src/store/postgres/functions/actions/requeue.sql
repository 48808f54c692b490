-- Appends stored events to the queues again, in the order of p_ids, and returns the number of new
-- queue rows. p_ids and p_destinations are parallel arrays. An event with a null destination is
-- routed like a new event.
CREATE OR REPLACE FUNCTION requeue(p_ids uuid[], p_destinations text[], p_replay_id uuid, p_again boolean)
RETURNS integer
LANGUAGE sql
SET search_path FROM CURRENT
AS $$
  SELECT hold_key_floors();

  WITH requested AS (
    SELECT events.*, given.target
    FROM unnest(p_ids, p_destinations) WITH ORDINALITY AS given (id, target, nth)
    JOIN events USING (id)
    ORDER BY given.nth
  ),
  added AS (
    INSERT INTO queue (
      event_id, destination, seq, next_at, due_at, event_type, ordering_key, skips, bytes, replay_id, again, requeued
    )
    SELECT
      event.id,
      route.destination,
      event.seq,
      COALESCE(schedule.due_at, event.now),
      COALESCE(schedule.due_at, event.now),
      event.event_type,
      -- Clear the key of a scheduled event so that it does not block later events.
      CASE WHEN schedule.due_at IS NULL THEN event.ordering_key END,
      route.skips,
      answer_bytes(
        event.payload,
        concat(event.event_type, event.aggregate_type, event.aggregate_id, event.ordering_key, event.headers)
      ),
      p_replay_id,
      p_again,
      true
    FROM (
      SELECT nextval('queue_seq') AS seq, clock_timestamp() AS now, *
      FROM requested
      -- OFFSET 0 prevents the subquery from being flattened, so an event gets the same seq and time
      -- at every destination in its route.
      OFFSET 0
    ) AS event
    -- Like the enqueue trigger, don't treat a keyed event as scheduled if it's due within a second.
    -- Rounding or clock skew could otherwise cause the event to lose its ordering key.
    CROSS JOIN LATERAL (
      SELECT CASE
        WHEN event.available_at > event.now + interval '1 second' THEN event.available_at
        WHEN event.available_at > event.now AND event.ordering_key IS NULL THEN event.available_at
      END AS due_at
    ) AS schedule
    CROSS JOIN LATERAL destinations_of(event.event_type, COALESCE(event.target, event.destination)) AS route
    ON CONFLICT DO NOTHING
    RETURNING 1
  )
  SELECT CAST(count(*) AS integer)
  FROM added
$$;
