-- Finds the next batch of rows from adopted tables that match a selector from read_selector() and
-- haven't become events yet. Specify null for p_after in the first call, and pass each next_after
-- to the following call until it's null.
--
-- Results:
--   held, sources   The positions and source tables of the matches in held_rows.
--   refused         The IDs of the matches in refused_rows.
--
-- A held row can move to refused_rows, so held_rows is searched first, and each call reads only one
-- of the tables. If a row's mapping failed, its aggregate ID or ordering key might be missing. In
-- that case, the search checks source_row, which contains the original columns.
CREATE OR REPLACE FUNCTION find_erasable_rows(
  p_selector jsonb,
  p_after text,
  OUT refused bigint[],
  OUT held bigint[],
  OUT sources text[],
  OUT next_after text
)
LANGUAGE plpgsql
SET search_path FROM CURRENT
-- Force index scans because the statistics usually show held_rows and refused_rows as empty.
SET enable_seqscan = off
SET enable_bitmapscan = off
AS $$
DECLARE
  c_page_rows    CONSTANT integer := 250;
  -- Stop reading pages at this time, which is well within the Data API timeout even with large
  -- payloads.
  c_until        CONSTANT timestamptz := clock_timestamp() + interval '1 second';
  v_table        text := COALESCE(CAST(p_after AS json) ->> 'table', 'held_rows');
  v_after_source text := COALESCE(CAST(p_after AS json) ->> 'source', '');
  v_after_number bigint := COALESCE(CAST(p_after AS json) ->> 'number', '0');
  v_value        text := p_selector ->> 'value';
  v_spellings    text[] := spellings(v_value);
  v_type         text := p_selector ->> 'aggregateType';
  v_pattern      text := p_selector ->> 'pattern';
  v_is_whole     boolean := (p_selector ->> 'partialMatches' = 'keep') IS TRUE;
  v_numbers      bigint[] := '{}';
  v_page_size    integer;
BEGIN
  LOOP
    WITH page AS (
      (
        SELECT
          source, position AS number,
          CASE WHEN p_selector ->> 'by' = 'ids' AND NOT is_sent THEN adopted_event_id(source, source_id, event_type, payload) END
            AS event_id,
          aggregate_type, aggregate_id, ordering_key, payload, source_row,
          concat_ws(chr(10), source_id, headers, event_type, event_version, destination, idempotency_key) AS other_columns
        FROM held_rows
        WHERE v_table = 'held_rows'
          AND (source, position) > (v_after_source, v_after_number)
        ORDER BY source, position
        LIMIT c_page_rows
      )
      UNION ALL
      (
        SELECT
          '', id, event_id, aggregate_type, aggregate_id, ordering_key, payload, source_row,
          concat_ws(chr(10), source_id, headers, event_type, event_version, destination, idempotency_key)
        FROM refused_rows
        WHERE v_table = 'refused_rows'
          AND id > v_after_number
        ORDER BY id
        LIMIT c_page_rows
      )
    ),
    examined AS MATERIALIZED (
      SELECT
        source,
        number,
        CASE p_selector ->> 'by'
          WHEN 'ids' THEN event_id IN (SELECT CAST(jsonb_array_elements_text(p_selector -> 'ids') AS uuid))
          WHEN 'orderingKey' THEN COALESCE(ordering_key = ANY (v_spellings), source_row ~* v_pattern)
          WHEN 'aggregateId' THEN COALESCE(aggregate_id = ANY (v_spellings), source_row ~* v_pattern)
            AND (v_type IS NULL OR COALESCE(aggregate_type = v_type, source_row IS NOT NULL))
          ELSE contains_text(
            concat_ws(chr(10), payload, source_row, other_columns, aggregate_type, aggregate_id, ordering_key),
            v_value,
            v_is_whole
          )
        END AS is_match
      FROM page
    )
    SELECT
      count(*),
      max(source),
      (array_agg(number ORDER BY source DESC, number DESC))[1],
      v_numbers || array_agg(number) FILTER (WHERE is_match),
      sources || array_agg(DISTINCT source) FILTER (WHERE is_match)
    INTO v_page_size, v_after_source, v_after_number, v_numbers, sources
    FROM examined;

    EXIT WHEN v_page_size < c_page_rows OR cardinality(v_numbers) >= c_page_rows OR clock_timestamp() > c_until;
  END LOOP;

  held := CASE WHEN v_table = 'held_rows' THEN v_numbers ELSE '{}' END;
  refused := CASE WHEN v_table = 'refused_rows' THEN v_numbers ELSE '{}' END;
  next_after := CASE
    WHEN v_page_size = c_page_rows THEN json_build_object('table', v_table, 'source', v_after_source, 'number', v_after_number)
    WHEN v_table = 'held_rows' THEN json_build_object('table', 'refused_rows')
  END;
END $$;
