-- Counts one batch of the events that erase() would remove. Returns the JSON text {"events", "undelivered", "queued", "sample",
-- "ids", "refused", "held", "after"}. The last four list the batch's events and rows of adopted tables, and give its position.
-- p_after is NULL at first, and then the "after" of the call before. That is null at the end.
--
-- The role outbox_eraser must not call this, because guessing texts would reveal what payloads contain.
CREATE FUNCTION outbox.preview_erasure(p_selector LONGTEXT, p_after TEXT)
RETURNS LONGTEXT
READS SQL DATA
BEGIN
  DECLARE v_selector JSON DEFAULT read_selector(p_selector);
  DECLARE v_after TEXT DEFAULT p_after;
  DECLARE v_ids, v_refused, v_held, v_counts JSON;
  DECLARE v_adopted INT;

  -- The rows of adopted tables come after the last event. Only their position names a table.
  IF JSON_EXTRACT(p_after, '$.table') IS NULL THEN
    CALL find_erasable(v_selector, v_after, v_ids);
  END IF;
  IF v_after IS NULL OR JSON_EXTRACT(p_after, '$.table') IS NOT NULL THEN
    CALL find_erasable_rows(v_selector, v_after, v_refused, v_held);
  END IF;
  SET v_adopted = COALESCE(JSON_LENGTH(v_refused), 0) + COALESCE(JSON_LENGTH(v_held), 0);

  SELECT JSON_OBJECT(
    'events', v_adopted + COUNT(*),
    'undelivered', v_adopted + COUNT(*) - COUNT((
      SELECT 1
      FROM receipts receipt FORCE INDEX (PRIMARY)
      WHERE receipt.event_id = event.id
        AND receipt.outcome = 'delivered'
      LIMIT 1
    )),
    'queued', COUNT((SELECT 1 FROM queue queued FORCE INDEX (queue_event) WHERE queued.event_id = event.id LIMIT 1)),
    'sample', COALESCE(JSON_EXTRACT(JSON_ARRAYAGG(event.id), '$[0 to 9]'), JSON_ARRAY()),
    'ids', v_ids,
    'refused', v_refused,
    'held', v_held,
    'after', v_after
  )
  INTO v_counts
  FROM JSON_TABLE(v_ids, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
  STRAIGHT_JOIN events event FORCE INDEX (PRIMARY)
    ON event.id = item.id;

  RETURN v_counts;
END
//
GRANT EXECUTE ON FUNCTION outbox.preview_erasure TO outbox_operator
