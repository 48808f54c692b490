-- Counts one batch of the events that erase() would remove. Returns JSON text with these fields:
--   events, undelivered, queued   The counts for this batch.
--   sample                        Up to 10 event IDs.
--   ids, refused, held            The batch's events and its rows from adopted tables.
--   partial                       The ids, refused and held that are partial matches, even if the
--                                 selector keeps them, and the audit entries with a partial match.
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
  DECLARE v_ids, v_refused, v_held, v_entries, v_counts JSON;
  DECLARE v_partial JSON DEFAULT JSON_OBJECT();
  DECLARE v_adopted INT;

  CALL find_matches(JSON_REMOVE(v_selector, '$.partialMatches'), v_after, v_ids, v_refused, v_held, v_entries);

  IF JSON_CONTAINS_PATH(v_selector, 'one', '$.containing') THEN
    SET v_partial = select_partial_matches(JSON_UNQUOTE(JSON_EXTRACT(v_selector, '$.value')), v_ids, v_refused, v_held);
  END IF;

  IF JSON_VALUE(v_selector, '$.partialMatches') = 'keep' THEN
    SET v_ids = remove_items(v_ids, JSON_EXTRACT(v_partial, '$.ids'));
    SET v_refused = remove_items(v_refused, JSON_EXTRACT(v_partial, '$.refused'));
    SET v_held = remove_items(v_held, JSON_EXTRACT(v_partial, '$.held'));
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
    'partial', JSON_SET(v_partial, '$.entries', v_entries),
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
