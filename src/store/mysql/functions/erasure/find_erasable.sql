-- Sets p_ids to a JSON array with the next batch of events that match a selector from read_selector(), or to NULL if it has none.
-- p_after is NULL at first, and is moved for the next call. It is NULL again at the end.
--
-- The newest events come first, because a key's blocker must be erased last. Oldest first, it would need another search.
-- FORCE INDEX gives that order without a sort, whatever the statistics say.
CREATE PROCEDURE outbox.find_erasable(p_selector JSON, INOUT p_after TEXT, OUT p_ids JSON)
READS SQL DATA
BEGIN
  -- Relays wait while a batch is erased.
  DECLARE c_batch_events INT DEFAULT 250;
  -- A search for a text reads pages until this time, which is far from the Data API's limit whatever the size of the payloads.
  DECLARE c_until DATETIME(6) DEFAULT UTC_TIMESTAMP(6) + INTERVAL 1 SECOND;
  -- The column takes any text, and the last code point sorts after all of it.
  DECLARE c_highest_id CHAR(36) DEFAULT CONVERT(x'F48FBFBF' USING utf8mb4);
  DECLARE c_backslash CHAR(1) DEFAULT CHAR(92 USING utf8mb4);

  DECLARE v_by VARCHAR(20) DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_selector, '$.by'));
  DECLARE v_value VARCHAR(255) DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_selector, '$.value'));
  -- Each spelling gets a search of its own, which can follow the order of an index.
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
    -- An event that was deleted by hand may have left rows in the other tables.
    SELECT JSON_ARRAYAGG(given.id)
    INTO p_ids
    FROM (
      SELECT DISTINCT item.id
      FROM JSON_TABLE(p_selector, '$.ids[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
    ) given
    WHERE (SELECT COUNT(*) FROM events event FORCE INDEX (PRIMARY) WHERE event.id = given.id) > 0
      OR (SELECT COUNT(*) FROM queue queued FORCE INDEX (queue_event) WHERE queued.event_id = given.id) > 0
      OR (SELECT COUNT(*) FROM receipts receipt FORCE INDEX (PRIMARY) WHERE receipt.event_id = given.id) > 0;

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

      -- Calling a stored function is slow, and only a text with a backslash needs it.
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
        IF(LOCATE(c_backslash, page.payload) > 0, mentions(page.payload, v_value), LOCATE(LOWER(v_value), LOWER(page.payload)))
        OR IF(LOCATE(c_backslash, page.rest) > 0, mentions(page.rest, v_value), LOCATE(LOWER(v_value), LOWER(page.rest)));

      SET p_ids = COALESCE(JSON_MERGE_PRESERVE(p_ids, v_found), p_ids, v_found);
      SET v_after_id = v_page_end;
    UNTIL v_page_size < c_batch_events OR JSON_LENGTH(p_ids) >= c_batch_events OR UTC_TIMESTAMP(6) > c_until END REPEAT;

  ELSE
    SET v_value = JSON_UNQUOTE(JSON_EXTRACT(v_spellings, CONCAT('$[', v_spelling - 1, ']')));

    -- The text of a time has a fixed length, so the lowest of these texts is that of the last event.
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
