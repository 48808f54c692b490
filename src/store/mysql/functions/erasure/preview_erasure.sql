-- Counts one batch of the events that erase() would remove. Returns JSON text with these fields:
--   events, undelivered, queued   The counts for this batch.
--   sample                        Up to 10 event IDs.
--   ids, refused, held            The batch's events and its rows from adopted tables.
--   after                         The next call's p_after, or null after the last batch.
--
-- For the first call, specify NULL for p_after.
--
-- Don't grant this function to the outbox_eraser role. A caller could discover what payloads
-- contain by guessing search text.
CREATE FUNCTION outbox.preview_erasure(p_selector LONGTEXT, p_after TEXT)
RETURNS LONGTEXT
READS SQL DATA
BEGIN
  DECLARE v_selector JSON DEFAULT read_selector(p_selector);
  DECLARE v_after TEXT DEFAULT p_after;
  DECLARE v_ids, v_refused, v_held, v_counts JSON;
  DECLARE v_adopted INT;

  -- Search the events first, and then the rows from adopted tables. The cursor has a "table" field
  -- only during the second search.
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
