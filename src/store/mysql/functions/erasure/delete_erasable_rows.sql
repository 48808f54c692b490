-- Deletes a batch from find_erasable_rows() and sets p_rows to the number of deleted rows.
-- If a row concurrently becomes an event, the following search for events finds it.
CREATE PROCEDURE outbox.delete_erasable_rows(p_refused JSON, p_held JSON, OUT p_rows INT)
MODIFIES SQL DATA
BEGIN
  DECLARE v_ids JSON;

  -- If a row is being moved to refused_rows, this DELETE waits for the move, and a later call finds
  -- the row there.
  DELETE held
  FROM JSON_TABLE(p_held, '$[*]' COLUMNS (position BIGINT PATH '$')) item
  STRAIGHT_JOIN held_rows held FORCE INDEX (held_rows_position)
    ON held.position = item.position;
  SET p_rows = ROW_COUNT();

  -- Remove the rows' event IDs from the audit log, unless an event has the same ID. An ID conflict
  -- is one reason for a row to be in refused_rows.
  SELECT JSON_ARRAYAGG(refused.event_id)
  INTO v_ids
  FROM JSON_TABLE(p_refused, '$[*]' COLUMNS (id BIGINT PATH '$')) item
  STRAIGHT_JOIN refused_rows refused FORCE INDEX (PRIMARY)
    ON refused.id = item.id
  WHERE (SELECT COUNT(*) FROM events event FORCE INDEX (PRIMARY) WHERE event.id = refused.event_id) = 0;

  CALL forget_audited_events(v_ids);

  DELETE refused
  FROM JSON_TABLE(p_refused, '$[*]' COLUMNS (id BIGINT PATH '$')) item
  STRAIGHT_JOIN refused_rows refused FORCE INDEX (PRIMARY)
    ON refused.id = item.id;
  SET p_rows = p_rows + ROW_COUNT();
END
