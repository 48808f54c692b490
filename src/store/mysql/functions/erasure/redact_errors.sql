-- Searches one page of the queue and the receipts for the selector's value, and redacts the errors
-- that contain it. A request's error is stored for every event in that request, so any event's
-- error might quote the value. Errors aren't redacted if the value is shorter than
-- c_min_value_chars.
--
-- Sets p_orphans to the IDs of manually deleted events whose remaining queue rows or receipts
-- contain the value in their ordering key.
--
-- p_selector comes from read_selector(). p_after is the cursor. Specify NULL for the first call,
-- and repeat until it's NULL again.
CREATE PROCEDURE outbox.redact_errors(p_selector JSON, INOUT p_after TEXT, OUT p_orphans JSON)
MODIFIES SQL DATA
BEGIN
  DECLARE c_page_rows INT DEFAULT 20000;
  -- A shorter value could match a status code or port in an error.
  DECLARE c_min_value_chars INT DEFAULT 6;
  -- An ID can be any text, so use the highest Unicode code point as the upper bound.
  DECLARE c_highest_id CHAR(36) DEFAULT CONVERT(x'F48FBFBF' USING utf8mb4);
  -- Treat both sigmas as equal, as contains_text() does.
  DECLARE c_final_sigma CHAR(1) DEFAULT CONVERT(x'CF82' USING utf8mb4);
  DECLARE c_sigma CHAR(1) DEFAULT CONVERT(x'CF83' USING utf8mb4);

  DECLARE v_value VARCHAR(255) DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_selector, '$.value'));
  DECLARE v_wanted VARCHAR(255) DEFAULT REPLACE(LOWER(v_value), c_final_sigma, c_sigma);
  DECLARE v_from CHAR(36) DEFAULT COALESCE(p_after, '');
  DECLARE v_to CHAR(36);
  DECLARE v_quoting, v_names JSON;

  IF v_value IS NOT NULL THEN
    SELECT MIN(page_end.event_id)
    INTO p_after
    FROM (
      (SELECT event_id FROM queue FORCE INDEX (queue_event) WHERE event_id > v_from ORDER BY event_id LIMIT c_page_rows, 1)
      UNION ALL
      (SELECT event_id FROM receipts FORCE INDEX (PRIMARY) WHERE event_id > v_from ORDER BY event_id LIMIT c_page_rows, 1)
    ) page_end;
    SET v_to = COALESCE(p_after, c_highest_id);

    -- Read both tables in one snapshot so that an event that's being delivered appears in one of
    -- them.
    WITH page AS (
      SELECT event_id, ordering_key, last_error AS error
      FROM queue FORCE INDEX (queue_event)
      WHERE event_id BETWEEN v_from AND v_to
        AND (last_error IS NOT NULL OR LOCATE(v_wanted, REPLACE(LOWER(ordering_key), c_final_sigma, c_sigma)) > 0)
      UNION ALL
      SELECT event_id, ordering_key, error
      FROM receipts FORCE INDEX (PRIMARY)
      WHERE event_id BETWEEN v_from AND v_to
        AND (error IS NOT NULL OR LOCATE(v_wanted, REPLACE(LOWER(ordering_key), c_final_sigma, c_sigma)) > 0)
    ),
    examined AS (
      SELECT DISTINCT
        event_id,
        -- IF guarantees the evaluation order, so the slow redact() call runs only when necessary.
        CASE
          WHEN IF(
            LOCATE(v_wanted, REPLACE(LOWER(ordering_key), c_final_sigma, c_sigma)) > 0
              AND 0 = (SELECT COUNT(*) FROM events event FORCE INDEX (PRIMARY) WHERE event.id = page.event_id),
            redact(ordering_key, p_selector) <> ordering_key,
            FALSE
          ) THEN 'orphan'
          WHEN IF(error IS NOT NULL AND CHAR_LENGTH(v_value) >= c_min_value_chars, redact(error, p_selector) <> error, FALSE)
            THEN 'quoting'
        END AS kind
      FROM page
    )
    SELECT
      JSON_EXTRACT(JSON_ARRAYAGG(JSON_OBJECT(listed.kind, listed.event_id)), '$[*].orphan'),
      JSON_EXTRACT(JSON_ARRAYAGG(JSON_OBJECT(listed.kind, listed.event_id)), '$[*].quoting')
    INTO p_orphans, v_quoting
    FROM examined listed
    WHERE listed.kind IS NOT NULL;
  END IF;

  IF v_quoting IS NOT NULL THEN
    CALL lock_all_destinations(v_names);

    UPDATE JSON_TABLE(v_quoting, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
    STRAIGHT_JOIN queue queued FORCE INDEX (queue_event)
      ON queued.event_id = item.id
    SET queued.last_error = '[erased]'
    WHERE redact(queued.last_error, p_selector) <> queued.last_error;

    UPDATE JSON_TABLE(v_quoting, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
    STRAIGHT_JOIN receipts receipt FORCE INDEX (PRIMARY)
      ON receipt.event_id = item.id
    SET receipt.error = '[erased]'
    WHERE redact(receipt.error, p_selector) <> receipt.error;
  END IF;
END
