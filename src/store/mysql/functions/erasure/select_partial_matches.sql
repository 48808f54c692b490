-- Narrows a batch to the events and the rows from adopted tables that contain p_wanted only inside
-- a longer word or address. Returns a JSON object with the arrays "ids", "refused" and "held", and
-- omits the empty ones. The columns are the ones that find_erasable() and find_erasable_rows()
-- search.
CREATE FUNCTION outbox.select_partial_matches(p_wanted TEXT, p_ids JSON, p_refused JSON, p_held JSON)
RETURNS JSON
READS SQL DATA
BEGIN
  DECLARE c_newline CHAR(1) DEFAULT CHAR(10 USING utf8mb4);

  DECLARE v_matches JSON;

  SELECT JSON_ARRAYAGG(JSON_OBJECT(batch.kind, batch.item))
  INTO v_matches
  FROM (
    SELECT
      'ids' AS kind, JSON_EXTRACT(JSON_ARRAY(id), '$[0]') AS item, payload, NULL AS source_row,
      CONCAT_WS(c_newline, headers, event_type, aggregate_type, aggregate_id, ordering_key, idempotency_key) AS rest
    FROM JSON_TABLE(p_ids, '$[*]' COLUMNS (listed CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
    STRAIGHT_JOIN events FORCE INDEX (PRIMARY)
      ON id = item.listed
    UNION ALL
    SELECT
      'refused', CAST(id AS JSON), payload, source_row,
      CONCAT_WS(
        c_newline, source_id, headers, event_type, event_version, destination,
        idempotency_key, aggregate_type, aggregate_id, ordering_key
      )
    FROM JSON_TABLE(p_refused, '$[*]' COLUMNS (listed BIGINT PATH '$')) item
    STRAIGHT_JOIN refused_rows FORCE INDEX (PRIMARY)
      ON id = item.listed
    UNION ALL
    SELECT
      'held', CAST(position AS JSON), payload, source_row,
      CONCAT_WS(
        c_newline, source_id, headers, event_type, event_version, destination,
        idempotency_key, aggregate_type, aggregate_id, ordering_key
      )
    FROM JSON_TABLE(p_held, '$[*]' COLUMNS (listed BIGINT PATH '$')) item
    STRAIGHT_JOIN held_rows FORCE INDEX (held_rows_position)
      ON position = item.listed
  ) batch
  WHERE NOT (
    contains_text(batch.payload, p_wanted, TRUE)
    OR contains_text(batch.rest, p_wanted, TRUE)
    OR contains_text(batch.source_row, p_wanted, TRUE)
  );

  RETURN JSON_MERGE_PATCH('{}', JSON_OBJECT(
    'ids', JSON_EXTRACT(v_matches, '$[*].ids'),
    'refused', JSON_EXTRACT(v_matches, '$[*].refused'),
    'held', JSON_EXTRACT(v_matches, '$[*].held')
  ));
END
