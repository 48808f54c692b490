-- Finds the rows of adopted tables that match a selector from read_selector(), and that are not events yet. p_refused becomes a
-- JSON array of the ids of refused rows, and p_held one of the positions of held rows. Each is NULL if there is none.
--
-- A row has a source_row only if an expression failed for it. A key that is then NULL is looked for in all of its columns.
CREATE PROCEDURE outbox.find_adopted_rows_3b3a7008(p_selector JSON, OUT p_refused JSON, OUT p_held JSON)
READS SQL DATA
BEGIN
  DECLARE v_by VARCHAR(20) DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_selector, '$.by'));
  DECLARE v_value VARCHAR(255) DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_selector, '$.value'));
  DECLARE v_type VARCHAR(255) DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_selector, '$.aggregateType'));

  -- One statement has one snapshot, so it sees a row that is moving in one table or the other.
  SELECT
    JSON_EXTRACT(JSON_ARRAYAGG(JSON_OBJECT(matching.kind, matching.number)), '$[*].refused'),
    JSON_EXTRACT(JSON_ARRAYAGG(JSON_OBJECT(matching.kind, matching.number)), '$[*].held')
  INTO p_refused, p_held
  FROM (
    SELECT 'refused' AS kind, id AS number
    FROM refused_rows
    WHERE CASE v_by
      WHEN 'ids' THEN event_id MEMBER OF (JSON_EXTRACT(p_selector, '$.ids'))
      WHEN 'orderingKey' THEN COALESCE(ordering_key = v_value, source_row IS NOT NULL AND has_word_8b3175f0(source_row, v_value))
      WHEN 'aggregateId' THEN COALESCE(aggregate_id = v_value, source_row IS NOT NULL AND has_word_8b3175f0(source_row, v_value))
        AND (v_type IS NULL OR COALESCE(aggregate_type = v_type, source_row IS NOT NULL))
      ELSE mentions_d3fddc44(payload, v_value) OR mentions_d3fddc44(source_row, v_value) OR mentions_d3fddc44(CONCAT_WS(
        CHAR(10 USING utf8mb4),
        source_id, headers, event_type, event_version, aggregate_type, aggregate_id, ordering_key, destination, idempotency_key
      ), v_value)
    END
    UNION ALL
    SELECT 'held', position
    FROM held_rows
    WHERE CASE v_by
      WHEN 'ids' THEN NOT is_sent
        AND adopted_event_id_a153bd47(source, source_id, event_type, payload) MEMBER OF (JSON_EXTRACT(p_selector, '$.ids'))
      WHEN 'orderingKey' THEN COALESCE(ordering_key = v_value, source_row IS NOT NULL AND has_word_8b3175f0(source_row, v_value))
      WHEN 'aggregateId' THEN COALESCE(aggregate_id = v_value, source_row IS NOT NULL AND has_word_8b3175f0(source_row, v_value))
        AND (v_type IS NULL OR COALESCE(aggregate_type = v_type, source_row IS NOT NULL))
      ELSE mentions_d3fddc44(payload, v_value) OR mentions_d3fddc44(source_row, v_value) OR mentions_d3fddc44(CONCAT_WS(
        CHAR(10 USING utf8mb4),
        source_id, headers, event_type, event_version, aggregate_type, aggregate_id, ordering_key, destination, idempotency_key
      ), v_value)
    END
  ) matching;
END
