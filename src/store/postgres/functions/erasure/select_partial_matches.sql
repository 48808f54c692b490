-- Returns the events and the rows from adopted tables in a batch that contain p_wanted only inside
-- a longer word or address. Each result is null if it's empty. The columns are the ones that
-- find_erasable() and find_erasable_rows() search.
CREATE OR REPLACE FUNCTION select_partial_matches(
  p_wanted text,
  p_ids uuid[],
  p_refused bigint[],
  p_held bigint[],
  p_sources text[],
  OUT ids uuid[],
  OUT refused bigint[],
  OUT held bigint[]
)
LANGUAGE plpgsql
SET search_path FROM CURRENT
-- Force index scans because the statistics usually show held_rows and refused_rows as empty.
SET enable_seqscan = off
AS $$
BEGIN
  SELECT array_agg(id) FILTER (WHERE NOT contains_text(
    concat_ws(chr(10), payload, headers, event_type, aggregate_type, aggregate_id, ordering_key, idempotency_key),
    p_wanted,
    true
  ))
  INTO ids
  FROM events
  WHERE id = ANY (p_ids);

  SELECT array_agg(number) FILTER (WHERE NOT is_held), array_agg(number) FILTER (WHERE is_held)
  INTO refused, held
  FROM (
    SELECT
      false AS is_held, id AS number, payload, source_row, source_id, headers, event_type, event_version, destination,
      idempotency_key, aggregate_type, aggregate_id, ordering_key
    FROM refused_rows
    WHERE id = ANY (p_refused)
    UNION ALL
    SELECT
      true, position, payload, source_row, source_id, headers, event_type, event_version, destination,
      idempotency_key, aggregate_type, aggregate_id, ordering_key
    FROM held_rows
    WHERE source = ANY (p_sources)
      AND position = ANY (p_held)
  ) AS adopted
  WHERE NOT contains_text(
    concat_ws(
      chr(10), payload, source_row, source_id, headers, event_type, event_version, destination,
      idempotency_key, aggregate_type, aggregate_id, ordering_key
    ),
    p_wanted,
    true
  );
END $$;
