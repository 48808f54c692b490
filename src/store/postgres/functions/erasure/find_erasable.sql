-- Finds the next batch of events that match a selector from read_selector(). Specify null for
-- p_after in the first call, and pass each next_after to the following call until it's null.
--
-- The search starts with the newest events, or the highest IDs for a text search, because a key's
-- blocker must be erased last (see spare_blockers.sql). Starting with the oldest would require
-- another search.
CREATE OR REPLACE FUNCTION find_erasable(p_selector jsonb, p_after text, OUT ids uuid[], OUT next_after text)
LANGUAGE plpgsql
SET search_path FROM CURRENT
-- Plan with the actual values so that conditions for omitted fields are optimized away.
SET plan_cache_mode = force_custom_plan
AS $$
DECLARE
  -- Keep batches small because relays wait while a batch is erased.
  c_batch_events CONSTANT integer := 250;
  -- A text search stops reading pages at this time, which is well within the Data API timeout even
  -- with large payloads.
  c_until        CONSTANT timestamptz := clock_timestamp() + interval '1 second';
  c_backslash    CONSTANT text := chr(92);
  v_text         text := p_selector ->> 'containing';
  v_lowercase    text := lower(v_text);
  -- A text with escapes can match only if it has this ASCII part of the value, or escapes a character
  -- whose lowercase form is ASCII.
  v_ascii_part   text := COALESCE(substring(replace(v_lowercase, c_backslash, '') FROM '[ -~]{3,}'), '');
  c_ascii_escape CONSTANT text := 'u(00[2-7]|0130|212a)';
  -- In UTF-8, both lowercase forms of sigma start with this byte.
  v_has_sigma    boolean := position(decode('cf', 'hex') IN convert_to(v_lowercase, 'UTF8')) > 0;
  v_is_whole     boolean := (p_selector ->> 'partialMatches' = 'keep') IS TRUE;
  -- Search for each spelling (see spellings.sql) separately so that each search can follow the
  -- index order.
  v_spellings    text[] := spellings(COALESCE(p_selector ->> 'aggregateId', p_selector ->> 'orderingKey'));
  v_spelling     integer := COALESCE(CAST(p_after AS json) ->> 'spelling', '1');
  v_aggregate    text := CASE WHEN p_selector ->> 'by' = 'aggregateId' THEN v_spellings[v_spelling] END;
  v_type         text := p_selector ->> 'aggregateType';
  v_key          text := CASE WHEN p_selector ->> 'by' = 'orderingKey' THEN v_spellings[v_spelling] END;
  v_after_id     uuid := CAST(p_after AS json) ->> 'id';
  v_after_time   timestamptz := CAST(p_after AS json) ->> 'at';
  v_page_size    integer;
BEGIN
  CASE p_selector ->> 'by'
  WHEN 'ids' THEN
    -- Also check the other tables because a manually deleted event might have left rows there.
    ids := ARRAY(
      SELECT DISTINCT given.id
      FROM (SELECT CAST(jsonb_array_elements_text(p_selector -> 'ids') AS uuid)) AS given (id)
      WHERE EXISTS (SELECT FROM events WHERE events.id = given.id OFFSET 0)
        OR EXISTS (SELECT FROM queue WHERE event_id = given.id OFFSET 0)
        OR EXISTS (SELECT FROM receipts WHERE event_id = given.id OFFSET 0)
        OR EXISTS (SELECT FROM consumer_failures WHERE event_id = given.id AND message IS NOT NULL OFFSET 0)
    );

  WHEN 'containing' THEN
    ids := '{}';
    LOOP
      SELECT
        count(*),
        (array_agg(page.id ORDER BY page.id))[1],
        -- Most events cannot match, so avoid the cost of calling a function for them.
        ids || array_agg(page.id) FILTER (
          WHERE CASE WHEN
            CASE WHEN strpos(page.content, c_backslash) > 0
              THEN strpos(replace(lower(page.content), c_backslash, ''), v_ascii_part) > 0 OR page.content ~* c_ascii_escape
              ELSE v_has_sigma OR strpos(lower(page.content), v_lowercase) > 0
            END
            THEN contains_text(page.content, v_text, v_is_whole)
          END
        )
      INTO v_page_size, v_after_id, ids
      FROM (
        SELECT
          id,
          concat_ws(chr(10), payload, headers, event_type, aggregate_type, aggregate_id, ordering_key, idempotency_key) AS content
        FROM events
        WHERE v_after_id IS NULL OR id < v_after_id
        ORDER BY id DESC
        LIMIT c_batch_events
      ) AS page;

      EXIT WHEN v_page_size < c_batch_events OR cardinality(ids) >= c_batch_events OR clock_timestamp() > c_until;
    END LOOP;

  ELSE
    SELECT
      count(*),
      COALESCE(array_agg(page.id), '{}'),
      (array_agg(page.id ORDER BY page.created_at, page.id))[1],
      min(page.created_at)
    INTO v_page_size, ids, v_after_id, v_after_time
    FROM (
      SELECT id, created_at
      FROM events
      WHERE v_spellings[v_spelling] IS NOT NULL
        AND (v_aggregate IS NULL OR aggregate_id = v_aggregate)
        AND (v_type IS NULL OR aggregate_type = v_type)
        AND (v_key IS NULL OR ordering_key = v_key)
        AND (v_after_id IS NULL OR (created_at, id) < (v_after_time, v_after_id))
      ORDER BY created_at DESC, id DESC
      LIMIT c_batch_events
    ) AS page;
  END CASE;

  IF v_page_size = c_batch_events THEN
    next_after := json_build_object('id', v_after_id, 'at', v_after_time, 'spelling', v_spelling);
  ELSIF v_spelling < cardinality(v_spellings) THEN
    next_after := json_build_object('spelling', v_spelling + 1);
  END IF;
END $$;
