-- Finds the next batch of rows from adopted tables that match a selector from read_selector() and
-- haven't become events yet. p_after is the cursor. Specify NULL for the first call, and repeat
-- until it's NULL again.
--
-- Results, each a JSON array or NULL if empty:
--   p_held      The positions of the matches in held_rows.
--   p_refused   The IDs of the matches in refused_rows.
--
-- A held row can move to refused_rows, so held_rows is searched first, and each call reads only one
-- of the tables. If a row's mapping failed, its aggregate ID or ordering key might be missing. In
-- that case, the search checks source_row, which contains the original columns.
CREATE PROCEDURE outbox.find_erasable_rows(p_selector JSON, INOUT p_after TEXT, OUT p_refused JSON, OUT p_held JSON)
READS SQL DATA
BEGIN
  DECLARE c_page_rows INT DEFAULT 250;
  -- Stop reading pages at this time, which is well within the Data API's timeout even with large
  -- payloads.
  DECLARE c_until DATETIME(6) DEFAULT UTC_TIMESTAMP(6) + INTERVAL 1 SECOND;
  DECLARE c_newline CHAR(1) DEFAULT CHAR(10 USING utf8mb4);

  DECLARE v_by VARCHAR(20) DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_selector, '$.by'));
  DECLARE v_value VARCHAR(255) DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_selector, '$.value'));
  DECLARE v_values JSON DEFAULT spellings(v_value);
  DECLARE v_type VARCHAR(255) DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_selector, '$.aggregateType'));
  DECLARE v_is_whole BOOLEAN DEFAULT JSON_VALUE(p_selector, '$.partialMatches') <=> 'keep';
  DECLARE v_table VARCHAR(20) DEFAULT COALESCE(JSON_UNQUOTE(JSON_EXTRACT(p_after, '$.table')), 'held_rows');
  DECLARE v_after_number BIGINT DEFAULT COALESCE(JSON_UNQUOTE(JSON_EXTRACT(p_after, '$.number')), 0);
  DECLARE v_page_size INT;
  DECLARE v_found, v_numbers JSON;

  REPEAT
    -- MySQL's aggregates don't support FILTER, so label each row and extract the matches from the
    -- array.
    SELECT
      COUNT(*),
      MAX(page.number),
      JSON_EXTRACT(JSON_ARRAYAGG(JSON_OBJECT(IF(
        CASE v_by
          WHEN 'ids' THEN page.event_id MEMBER OF (JSON_EXTRACT(p_selector, '$.ids'))
          WHEN 'orderingKey' THEN
            COALESCE(page.ordering_key MEMBER OF (v_values), page.source_row IS NOT NULL AND has_word(page.source_row, v_value))
          WHEN 'aggregateId' THEN
            COALESCE(page.aggregate_id MEMBER OF (v_values), page.source_row IS NOT NULL AND has_word(page.source_row, v_value))
            AND (v_type IS NULL OR COALESCE(page.aggregate_type = v_type, page.source_row IS NOT NULL))
          ELSE contains_text(
            CONCAT_WS(c_newline, page.other_columns, page.aggregate_type, page.aggregate_id, page.ordering_key), v_value, v_is_whole
          ) OR contains_text(page.payload, v_value, v_is_whole) OR contains_text(page.source_row, v_value, v_is_whole)
        END,
        'match',
        'other'
      ), page.number)), '$[*].match')
    INTO v_page_size, v_after_number, v_found
    FROM (
      (
        SELECT
          position AS number,
          IF(v_by = 'ids' AND NOT is_sent, adopted_event_id(source, source_id, event_type, payload), NULL) AS event_id,
          aggregate_type, aggregate_id, ordering_key, payload, source_row,
          CONCAT_WS(c_newline, source_id, headers, event_type, event_version, destination, idempotency_key) AS other_columns
        FROM held_rows FORCE INDEX (held_rows_position)
        WHERE v_table = 'held_rows'
          AND position > v_after_number
        ORDER BY position
        LIMIT c_page_rows
      )
      UNION ALL
      (
        SELECT
          id, event_id, aggregate_type, aggregate_id, ordering_key, payload, source_row,
          CONCAT_WS(c_newline, source_id, headers, event_type, event_version, destination, idempotency_key)
        FROM refused_rows FORCE INDEX (PRIMARY)
        WHERE v_table = 'refused_rows'
          AND id > v_after_number
        ORDER BY id
        LIMIT c_page_rows
      )
    ) page;

    SET v_numbers = COALESCE(JSON_MERGE_PRESERVE(v_numbers, v_found), v_numbers, v_found);
  UNTIL v_page_size < c_page_rows OR JSON_LENGTH(v_numbers) >= c_page_rows OR UTC_TIMESTAMP(6) > c_until END REPEAT;

  SET p_held = IF(v_table = 'held_rows', v_numbers, NULL);
  SET p_refused = IF(v_table = 'refused_rows', v_numbers, NULL);
  SET p_after = CASE
    WHEN v_page_size = c_page_rows THEN JSON_OBJECT('table', v_table, 'number', v_after_number)
    WHEN v_table = 'held_rows' THEN JSON_OBJECT('table', 'refused_rows')
  END;
END
