-- Finds the blockers in the p_ids batch that have no match from another batch queued behind them. A
-- match is an event that p_selector selects, as in find_erasable.sql. Erasing a blocker unblocks
-- its ordering key, so the blocker must be erased after the key's other matches, or a relay would
-- send them. For the definition of a blocker, see spare_blockers.sql.
--
-- The blockers result has one string per blocker found, made up of its seq, its destination and the
-- result of recent_reroutes().
--
-- A key can have any number of events, so the search might take multiple calls with the same p_ids.
-- p_positions is the cursor. For each blocker, it stores the seq up to which no match was found.
-- Specify null for the first call. When it's null again, the result is complete.
--
-- A rerouted event keeps its seq, so it can arrive in a range that was already searched. The search
-- therefore includes the key's unrouted events, and it restarts if an operator reroutes any events.
--
-- erase() calls this function before locking the destinations so that relays don't wait for it.
CREATE OR REPLACE FUNCTION find_last_blockers(p_ids uuid[], p_selector jsonb, INOUT p_positions jsonb, OUT blockers text[])
LANGUAGE plpgsql
SET search_path FROM CURRENT
-- Force index scans regardless of statistics. For details, see claim.sql.
SET enable_indexscan = on
SET enable_seqscan = off
SET enable_bitmapscan = off
SET enable_sort = off
SET jit = off
AS $$
DECLARE
  c_page_events CONSTANT integer := 250;
  c_unrouted    CONSTANT text := '';
  -- Stop reading pages at this time, which is well within the Data API timeout even with large
  -- payloads.
  c_until       CONSTANT timestamptz := clock_timestamp() + interval '1 second';
  v_by          text := p_selector ->> 'by';
  v_value       text := p_selector ->> 'value';
  v_spellings   text[] := spellings(v_value);
  v_type        text := p_selector ->> 'aggregateType';
  v_is_whole    boolean := (p_selector ->> 'partialMatches' = 'keep') IS TRUE;
  v_blocker     record;
  v_reroutes    bigint := recent_reroutes();
  v_position    bigint;
  v_page_ids    uuid[];
  v_page_seqs   bigint[];
  v_page_end    bigint;
  v_match       bigint;
BEGIN
  blockers := '{}';

  IF CAST(p_positions ->> 'reroutes' AS bigint) IS DISTINCT FROM v_reroutes THEN
    p_positions := NULL;
  END IF;

  FOR v_blocker IN
    -- MATERIALIZED stops the planner from reading the whole queue_key index.
    WITH batch AS MATERIALIZED (
      SELECT *
      FROM queue
      WHERE event_id = ANY (p_ids)
    )
    SELECT concat(seq, ' ', destination) AS name, destination, ordering_key, seq, row_number() OVER same_key = 1 AS is_first
    FROM batch
    WHERE ordering_key IS NOT NULL
      AND (failed_at IS NOT NULL OR tries > 0 OR crashes > 0)
    WINDOW same_key AS (PARTITION BY destination, ordering_key ORDER BY seq)
    ORDER BY destination, ordering_key, seq
  LOOP
    -- Skip the range that was already searched for an earlier blocker with the same key.
    v_position := greatest(
      v_blocker.seq,
      CAST(p_positions ->> v_blocker.name AS bigint),
      CASE WHEN NOT v_blocker.is_first THEN v_position END
    );

    LOOP
      SELECT array_agg(page.event_id), array_agg(page.seq), max(page.seq)
      INTO v_page_ids, v_page_seqs, v_page_end
      FROM (
        SELECT follower.*
        FROM unnest(ARRAY[v_blocker.destination, c_unrouted]) AS searched (name)
        CROSS JOIN LATERAL (
          SELECT event_id, seq
          FROM queue
          WHERE destination = searched.name
            AND ordering_key = v_blocker.ordering_key
            AND seq > v_position
          ORDER BY seq
          LIMIT c_page_events
        ) AS follower
        ORDER BY follower.seq
        LIMIT c_page_events
      ) AS page;

      -- Add the blocker to the result if the search reached the last event with its key. An erasure
      -- by ID has only one batch, so its blockers are always added.
      IF v_page_end IS NULL OR v_by = 'ids' THEN
        blockers := blockers || concat_ws(' ', v_blocker.name, v_reroutes);
        EXIT;
      END IF;

      SELECT follower.seq
      INTO v_match
      FROM unnest(v_page_ids, v_page_seqs) WITH ORDINALITY AS follower (event_id, seq, nth)
      WHERE follower.event_id <> ALL (p_ids)
        -- A scalar subquery forces one lookup per event instead of a join.
        AND (
          SELECT CASE v_by
            WHEN 'aggregateId' THEN aggregate_id = ANY (v_spellings) AND (v_type IS NULL OR aggregate_type = v_type)
            WHEN 'orderingKey' THEN ordering_key = ANY (v_spellings)
            ELSE contains_text(
              concat_ws(chr(10), payload, headers, event_type, aggregate_type, aggregate_id, ordering_key, idempotency_key),
              v_value,
              v_is_whole
            )
          END
          FROM events
          WHERE id = follower.event_id
        )
      ORDER BY follower.nth
      LIMIT 1;

      -- If a match directly follows the cursor, omit this blocker from the result and move on. The
      -- time limit is checked only after the cursor advances, so the search finishes even if every
      -- call is slow.
      EXIT WHEN v_match = v_position + 1;
      v_position := COALESCE(v_match - 1, v_page_end);
      p_positions := COALESCE(p_positions, '{}') || jsonb_build_object(v_blocker.name, v_position, 'reroutes', v_reroutes);
      IF clock_timestamp() > c_until THEN
        RETURN;
      END IF;
    END LOOP;
  END LOOP;

  p_positions := NULL;
END $$;
