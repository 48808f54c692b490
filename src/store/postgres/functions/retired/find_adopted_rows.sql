-- The erasure of earlier releases calls this. It is find_erasable_rows() without pages.
CREATE OR REPLACE FUNCTION find_adopted_rows(p_selector jsonb, OUT refused bigint[], OUT held bigint[])
LANGUAGE sql
STABLE
SET search_path FROM CURRENT
AS $$
  SELECT
    COALESCE(array_agg(number) FILTER (WHERE NOT is_held), '{}'),
    COALESCE(array_agg(number) FILTER (WHERE is_held), '{}')
  FROM (
    SELECT
      id AS number, false AS is_held, event_id, aggregate_type, aggregate_id, ordering_key, payload, source_row,
      concat_ws(chr(10), source_id, headers, event_type, event_version, destination, idempotency_key) AS other_columns
    FROM refused_rows
    UNION ALL
    SELECT
      position, true,
      CASE WHEN p_selector ->> 'by' = 'ids' AND NOT is_sent THEN adopted_event_id(source, source_id, event_type, payload) END,
      aggregate_type, aggregate_id, ordering_key, payload, source_row,
      concat_ws(chr(10), source_id, headers, event_type, event_version, destination, idempotency_key)
    FROM held_rows
  ) AS adopted
  WHERE CASE p_selector ->> 'by'
    WHEN 'ids' THEN event_id IN (SELECT CAST(jsonb_array_elements_text(p_selector -> 'ids') AS uuid))
    WHEN 'orderingKey' THEN COALESCE(ordering_key = p_selector ->> 'value', source_row ~* (p_selector ->> 'pattern'))
    WHEN 'aggregateId' THEN COALESCE(aggregate_id = p_selector ->> 'value', source_row ~* (p_selector ->> 'pattern'))
      AND (
        p_selector ->> 'aggregateType' IS NULL
        OR COALESCE(aggregate_type = p_selector ->> 'aggregateType', source_row IS NOT NULL)
      )
    ELSE mentions(
      concat_ws(chr(10), payload, source_row, other_columns, aggregate_type, aggregate_id, ordering_key),
      p_selector ->> 'value'
    )
  END
$$;
