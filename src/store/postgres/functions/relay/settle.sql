-- Records the outcomes of leased events and removes them from their lease.
--
-- p_reports is a JSON array of {"destination", "lease", "outcomes", "pause"}. Each outcome has an "id", and also:
--   "messageId"                                 if the event was delivered
--   "delayMs", "charge", "errorCode", "error"   if it is to be retried after that delay
--   "rejected"                                  in addition, if the destination was available and rejected this very event
--   "charge", "errorCode", "error"              if it failed
--   nothing else                                if it was not sent
-- "pause" is null, or {"failures", "pauseMs", "code", "reason"} if the destination is down. "failures" comes from the claim.
-- It also has "rejecting" if the destination responds, and rejects all that it gets.
-- The code RetryAfter means that the destination itself asked for the pause, so no other settlement may shorten it.
--
-- Returns the events whose lease was lost. Nothing is recorded for them.
CREATE OR REPLACE FUNCTION settle(p_reports text)
RETURNS TABLE (destination text, id text)
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path FROM CURRENT
-- claim.sql explains these planner settings.
SET enable_indexscan = on
SET enable_seqscan = off
SET enable_bitmapscan = off
SET enable_sort = off
SET plan_cache_mode = force_generic_plan
SET jit = off
AS $$
#variable_conflict use_column
DECLARE
  c_max_error_chars CONSTANT integer := 2000;
  -- This keeps the counter from overflowing.
  c_max_rejections  CONSTANT integer := 1000000000;
  v_report          record;
  v_now             timestamptz;
  v_lease           leases%ROWTYPE;
  -- This maps the ids of rejected events to outcomes. Unlike a join, a lookup in it cannot become quadratic.
  v_outcomes        jsonb;
  v_ids             uuid[];
  v_delivered_ids   uuid[];
  v_message_ids     text[];
  v_rejected_ids    uuid[];
  -- The events that leave an ordering key in this settlement have these keys and this seq.
  v_keys            text[];
  v_seqs            bigint[];
  v_delivered       bigint;
  v_retry_after     timestamptz;
  v_paused_until    timestamptz;
  -- This is set only if the queue has floors, and a delivery would change nothing else in the destination's row.
  v_accepted_at     timestamptz;
BEGIN
  PERFORM require_read_committed();

  FOR v_report IN
    SELECT *
    FROM jsonb_to_recordset(CAST(p_reports AS jsonb)) AS report (destination text, lease uuid, outcomes jsonb, pause jsonb)
    -- Everybody takes destination locks in this order, which prevents deadlocks.
    ORDER BY report.destination COLLATE "C"
  LOOP
    SELECT
      CASE WHEN error_code = 'RetryAfter' THEN paused_until END,
      paused_until,
      CASE WHEN isfinite(floor_next_at) AND failures = 0 AND rejections = 0 AND paused_until = '-infinity' THEN accepted_at END
    INTO v_retry_after, v_paused_until, v_accepted_at
    FROM destinations
    WHERE name = v_report.destination
    FOR UPDATE;

    v_now := clock_timestamp();

    SELECT *
    INTO v_lease
    FROM leases
    WHERE token = v_report.lease
      -- IS TRUE keeps the planner from using the index leases_taken, which would read every lease of the destination.
      AND (destination = v_report.destination) IS TRUE;

    -- A probe holds the destination until its lease ends, which is not a pause that the destination asked for.
    v_retry_after := CASE WHEN v_retry_after > v_now THEN nullif(v_retry_after, v_lease.until) END;

    -- Step 1: keep the outcomes of the events that the lease still holds, and release those events.
    SELECT
      array_agg(reported.id),
      array_agg(reported.id) FILTER (WHERE reported."messageId" IS NOT NULL),
      array_agg(reported."messageId") FILTER (WHERE reported."messageId" IS NOT NULL),
      array_agg(reported.id) FILTER (WHERE reported."errorCode" IS NOT NULL)
    INTO v_ids, v_delivered_ids, v_message_ids, v_rejected_ids
    FROM jsonb_to_recordset(v_report.outcomes) AS reported (id uuid, "messageId" text, "errorCode" text)
    -- IS TRUE makes this a hash lookup instead of a join.
    WHERE (reported.id IN (SELECT unnest(v_lease.events))) IS TRUE;

    UPDATE leases
    SET events = ARRAY(
      SELECT event_id
      FROM unnest(leases.events) AS event_id
      WHERE event_id NOT IN (SELECT unnest(v_ids))
    )
    WHERE token = v_report.lease
      AND (destination = v_report.destination) IS TRUE;

    -- Step 2: schedule the retry of each rejected event, or mark it as failed.
    v_keys := '{}';
    v_seqs := '{}';

    IF v_rejected_ids IS NOT NULL THEN
      SELECT jsonb_object_agg(CAST(outcome ->> 'id' AS uuid), outcome)
      INTO v_outcomes
      FROM jsonb_array_elements(v_report.outcomes) AS outcome
      WHERE outcome ->> 'errorCode' IS NOT NULL;

      SELECT array_agg(ordering_key), array_agg(seq)
      INTO v_keys, v_seqs
      FROM queue
      WHERE event_id = ANY (v_rejected_ids)
        AND destination = v_report.destination
        AND skips;

      UPDATE queue
      SET
        tries = tries + 1,
        tried_at = v_now,
        crashes = 0,
        (next_at, failed_at, priority, ordering_key, acknowledged, attempts, last_error_code, last_error) = (
          SELECT
            v_now + outcome."delayMs" * interval '1 millisecond',
            CASE WHEN outcome."delayMs" IS NULL THEN v_now END,
            -- An event keeps its place among the untried ones only after one failure that may not have been about it.
            CASE WHEN outcome.rejected OR queue.tries > 0 THEN -1 ELSE 0 END,
            -- If its route says so, a failed event leaves its key, which continues without it.
            CASE WHEN outcome."delayMs" IS NULL AND queue.skips THEN NULL ELSE queue.ordering_key END,
            -- A failure raises an alarm even if the delay was acknowledged.
            queue.acknowledged AND outcome."delayMs" IS NOT NULL,
            queue.attempts + CASE WHEN outcome.charge THEN 1 ELSE 0 END,
            outcome."errorCode",
            left(outcome.error, c_max_error_chars)
          FROM jsonb_to_record(v_outcomes -> CAST(queue.event_id AS text))
            AS outcome ("delayMs" bigint, charge boolean, rejected boolean, "errorCode" text, error text)
        )
      WHERE event_id = ANY (v_rejected_ids)
        AND destination = v_report.destination;
    END IF;

    -- Step 3: replace each delivered event with a receipt. A delivery shows that the destination is up, and that of a probe
    -- that it has recovered.
    WITH delivered AS (
      DELETE FROM queue
      WHERE event_id = ANY (v_delivered_ids)
        AND destination = v_report.destination
      RETURNING event_id, destination, seq, tries, replay_id, last_error_code, last_error, event_type, ordering_key
    ),
    recorded AS (
      INSERT INTO receipts (
        event_id, destination, at, outcome, attempts, replay_id, error_code, error, broker_message_id, seq, event_type,
        ordering_key
      )
      -- An event that a report names twice gets one receipt.
      SELECT DISTINCT ON (seq, event_id)
        event_id,
        destination,
        -- Distinct times let a replay keep the order of a key.
        v_now + row_number() OVER (ORDER BY seq, event_id) * interval '1 microsecond',
        'delivered',
        tries + 1,
        replay_id,
        last_error_code,
        last_error,
        reported.message_id,
        seq,
        event_type,
        ordering_key
      FROM delivered
      -- claim.sql explains this join and its condition.
      FULL JOIN unnest(v_delivered_ids, v_message_ids) AS reported (id, message_id) ON reported.id = delivered.event_id
      WHERE num_nonnulls(delivered.seq) = 1
    )
    SELECT
      count(*),
      v_keys || array_agg(ordering_key) FILTER (WHERE ordering_key IS NOT NULL),
      v_seqs || array_agg(seq) FILTER (WHERE ordering_key IS NOT NULL)
    INTO v_delivered, v_keys, v_seqs
    FROM delivered;

    IF v_delivered > 0 THEN
      UPDATE destinations
      SET
        accepted_at = greatest(accepted_at, v_lease.taken_at),
        recovered_at = CASE
          WHEN v_paused_until = v_lease.until THEN v_now
          -- Another relay's events end a pause for rejections as a probe would, unless that relay has met an outage since.
          WHEN failures > 0 AND NOT unavailable AND v_report.pause IS NULL THEN v_now
          ELSE recovered_at
        END,
        failures = CASE WHEN v_retry_after IS NULL THEN 0 ELSE failures END,
        paused_until = COALESCE(v_retry_after, '-infinity'),
        rejections = 0,
        retries_paused_until = '-infinity'
      WHERE name = v_report.destination
        -- Under an old snapshot, each lookup of this row reads all its versions, so it gets only one a second.
        AND (v_lease.taken_at < v_accepted_at + interval '1 second') IS NOT TRUE;
    ELSIF v_rejected_ids IS NOT NULL THEN
      UPDATE destinations
      SET rejections = least(rejections + cardinality(v_rejected_ids), c_max_rejections)
      WHERE name = v_report.destination;
    END IF;

    -- Step 4: let the next event of each key be claimed.
    IF v_keys <> '{}' THEN
      PERFORM wake_successors(v_report.destination, v_keys, v_seqs);
    END IF;

    -- Step 5: end the wait for probes once all are settled, and pause the destination if the relay found it down.
    UPDATE destinations
    SET paused_until = '-infinity'
    WHERE name = v_report.destination
      AND v_paused_until = v_lease.until
      AND paused_until = v_lease.until
      AND cardinality(v_ids) = cardinality(v_lease.events);

    UPDATE destinations
    SET
      failures = destinations.failures + 1,
      paused_until = greatest(v_now + pause."pauseMs" * interval '1 millisecond', v_retry_after),
      unavailable = pause.rejecting IS NOT TRUE,
      error_code = pause.code,
      error = pause.reason
    FROM jsonb_to_record(v_report.pause) AS pause (failures integer, "pauseMs" bigint, code text, reason text, rejecting boolean)
    WHERE destinations.name = v_report.destination
      AND v_report.pause IS NOT NULL
      -- Rejections from before the last recovery must not interrupt the first tries that it has allowed.
      AND (pause.rejecting AND v_lease.taken_at < destinations.recovered_at) IS NOT TRUE
      -- An outage that several relays report counts once. RetryAfter always counts, except in a repeated call.
      AND (destinations.failures = pause.failures OR (pause.code = 'RetryAfter' AND v_ids IS NOT NULL));

    -- Step 6: report a lost lease. While a lease exists, an event that it lacks was settled by an earlier attempt of this call.
    IF v_lease.token IS NULL THEN
      RETURN QUERY
      SELECT v_report.destination, CAST(reported.id AS text)
      FROM jsonb_to_recordset(v_report.outcomes) AS reported (id uuid, "messageId" text)
      WHERE NOT EXISTS (
        SELECT
        FROM receipts
        WHERE event_id = reported.id
          AND destination = v_report.destination
          AND broker_message_id = reported."messageId"
        -- OFFSET 0 forces one lookup for each event instead of a join.
        OFFSET 0
      );
    END IF;
  END LOOP;
END $$;
