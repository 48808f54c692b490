-- Sets p_ids to a JSON array with the next batch of events that match a selector from
-- read_selector(), or to NULL if the batch is empty. p_after is the cursor. Specify NULL for the
-- first call, and repeat until it's NULL again.
--
-- A search by aggregate ID or ordering key returns the newest events first because a key's blocker
-- must be erased last (see spare_blockers.sql). Starting with the oldest would require another
-- search. FORCE INDEX provides this order without a sort, regardless of statistics. A text search
-- goes from high IDs to low IDs, which is newest first for UUIDv7.
CREATE PROCEDURE outbox.find_erasable(p_selector JSON, INOUT p_after TEXT, OUT p_ids JSON)
READS SQL DATA
BEGIN
  -- Keep batches small because relays wait while a batch is erased.
  DECLARE c_batch_events INT DEFAULT 250;
  -- A text search stops reading pages at this time, which is well within the Data API's timeout
  -- even with large payloads.
  DECLARE c_until DATETIME(6) DEFAULT UTC_TIMESTAMP(6) + INTERVAL 1 SECOND;
  -- An ID can be any text, so use the highest Unicode code point as the upper bound.
  DECLARE c_highest_id CHAR(36) DEFAULT CONVERT(x'F48FBFBF' USING utf8mb4);
  DECLARE c_backslash BINARY(1) DEFAULT CHAR(92);
  -- A regular expression could exceed regexp_time_limit on a longer text.
  DECLARE c_max_regexp_bytes INT DEFAULT 100000;
  DECLARE c_final_sigma CHAR(1) DEFAULT CONVERT(x'CF82' USING utf8mb4);
  DECLARE c_sigma CHAR(1) DEFAULT CONVERT(x'CF83' USING utf8mb4);

  DECLARE v_by VARCHAR(20) DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_selector, '$.by'));
  DECLARE v_value VARCHAR(255) DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_selector, '$.value'));
  DECLARE v_lowercase BLOB DEFAULT LOWER(v_value);
  -- A text with escapes can match only if it has this ASCII part of the value, or escapes a character
  -- whose lowercase form is ASCII.
  DECLARE v_ascii_part BLOB DEFAULT COALESCE(REGEXP_SUBSTR(REPLACE(LOWER(v_value), CHAR(92 USING utf8mb4), ''), '[ -~]{3,}'), '');
  DECLARE v_is_whole BOOLEAN DEFAULT JSON_VALUE(p_selector, '$.partialMatches') <=> 'keep';
  DECLARE v_has_sigma BOOLEAN DEFAULT LOCATE(c_sigma, LOWER(v_value)) > 0 OR LOCATE(c_final_sigma, v_value) > 0;
  -- Search for each spelling (see spellings.sql) separately so that each search can follow the
  -- index order.
  DECLARE v_spellings JSON DEFAULT IF(v_by IN ('aggregateId', 'orderingKey'), spellings(v_value), NULL);
  DECLARE v_spelling INT DEFAULT COALESCE(JSON_UNQUOTE(JSON_EXTRACT(p_after, '$.spelling')), 1);
  DECLARE v_type VARCHAR(255) DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_selector, '$.aggregateType'));
  DECLARE v_after_id CHAR(36) DEFAULT COALESCE(JSON_UNQUOTE(JSON_EXTRACT(p_after, '$.id')), c_highest_id);
  DECLARE v_after_time DATETIME(3) DEFAULT COALESCE(JSON_UNQUOTE(JSON_EXTRACT(p_after, '$.at')), '9999-12-31');
  DECLARE v_page_size INT DEFAULT 0;
  DECLARE v_page_end CHAR(36);
  DECLARE v_last VARCHAR(64);
  DECLARE v_found JSON;

  IF v_by = 'ids' THEN
    -- Also check the other tables because a manually deleted event might have left rows there.
    SELECT JSON_ARRAYAGG(given.id)
    INTO p_ids
    FROM (
      SELECT DISTINCT item.id
      FROM JSON_TABLE(p_selector, '$.ids[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
    ) given
    WHERE (SELECT COUNT(*) FROM events event FORCE INDEX (PRIMARY) WHERE event.id = given.id) > 0
      OR (SELECT COUNT(*) FROM queue queued FORCE INDEX (queue_event) WHERE queued.event_id = given.id) > 0
      OR (SELECT COUNT(*) FROM receipts receipt FORCE INDEX (PRIMARY) WHERE receipt.event_id = given.id) > 0
      OR (SELECT COUNT(failure.message) FROM consumer_failures failure FORCE INDEX (PRIMARY) WHERE failure.event_id = given.id) > 0;

  ELSEIF v_by = 'containing' THEN
    REPEAT
      SELECT COUNT(*), MIN(page.id)
      INTO v_page_size, v_page_end
      FROM (
        SELECT id
        FROM events FORCE INDEX (PRIMARY)
        WHERE id < v_after_id
        ORDER BY id DESC
        LIMIT c_batch_events
      ) page;

      -- Stored functions are slow, so call contains_text() only for a text that can match. A sigma has
      -- two lowercase forms, so it can't be ruled out here. Comparing bytes is much faster than
      -- comparing characters.
      SELECT JSON_ARRAYAGG(page.id)
      INTO v_found
      FROM (
        SELECT
          id,
          payload,
          CONCAT_WS(
            CHAR(10 USING utf8mb4), headers, event_type, aggregate_type, aggregate_id, ordering_key, idempotency_key
          ) AS rest
        FROM events FORCE INDEX (PRIMARY)
        WHERE id >= v_page_end
          AND id < v_after_id
      ) page
      WHERE
        IF(
          IF(
            LOCATE(c_backslash, CAST(page.payload AS BINARY)) > 0,
            LOCATE(v_ascii_part, REPLACE(CAST(LOWER(page.payload) AS BINARY), c_backslash, '')) > 0
              OR LENGTH(page.payload) > c_max_regexp_bytes
              OR REGEXP_LIKE(page.payload, 'u(00[2-7]|0130|212a)', 'i'),
            v_has_sigma OR LOCATE(v_lowercase, CAST(LOWER(page.payload) AS BINARY)) > 0
          ),
          contains_text(page.payload, v_value, v_is_whole),
          FALSE
        )
        OR IF(
          IF(
            LOCATE(c_backslash, CAST(page.rest AS BINARY)) > 0,
            LOCATE(v_ascii_part, REPLACE(CAST(LOWER(page.rest) AS BINARY), c_backslash, '')) > 0
              OR LENGTH(page.rest) > c_max_regexp_bytes
              OR REGEXP_LIKE(page.rest, 'u(00[2-7]|0130|212a)', 'i'),
            v_has_sigma OR LOCATE(v_lowercase, CAST(LOWER(page.rest) AS BINARY)) > 0
          ),
          contains_text(page.rest, v_value, v_is_whole),
          FALSE
        );

      SET p_ids = COALESCE(JSON_MERGE_PRESERVE(p_ids, v_found), p_ids, v_found);
      SET v_after_id = v_page_end;
    UNTIL v_page_size < c_batch_events OR JSON_LENGTH(p_ids) >= c_batch_events OR UTC_TIMESTAMP(6) > c_until END REPEAT;

  ELSE
    SET v_value = JSON_UNQUOTE(JSON_EXTRACT(v_spellings, CONCAT('$[', v_spelling - 1, ']')));

    -- Timestamps have a fixed length as text, so the lowest concatenated value identifies the last
    -- event on the page.
    SELECT COUNT(*), JSON_ARRAYAGG(page.id), MIN(CONCAT(page.created_at, page.id))
    INTO v_page_size, p_ids, v_last
    FROM (
      (
        SELECT id, created_at
        FROM events FORCE INDEX (events_aggregate)
        WHERE v_by = 'aggregateId'
          AND aggregate_id = v_value
          AND (v_type IS NULL OR aggregate_type = v_type)
          AND (created_at < v_after_time OR (created_at = v_after_time AND id < v_after_id))
        ORDER BY created_at DESC, id DESC
        LIMIT c_batch_events
      )
      UNION ALL
      (
        SELECT id, created_at
        FROM events FORCE INDEX (events_key)
        WHERE v_by = 'orderingKey'
          AND ordering_key = v_value
          AND (created_at < v_after_time OR (created_at = v_after_time AND id < v_after_id))
        ORDER BY created_at DESC, id DESC
        LIMIT c_batch_events
      )
    ) page;

    SET v_after_time = LEFT(v_last, 23);
    SET v_after_id = SUBSTR(v_last, 24);
  END IF;

  SET p_after = CASE
    WHEN v_page_size = c_batch_events THEN JSON_OBJECT('id', v_after_id, 'at', v_after_time, 'spelling', v_spelling)
    WHEN v_spelling < JSON_LENGTH(v_spellings) THEN JSON_OBJECT('spelling', v_spelling + 1)
  END;
END
