-- Deletes the batch that find_erasable_rows() finds, and sets p_rows to its size. A row that becomes an event meanwhile is found
-- by the search that follows.
CREATE PROCEDURE outbox.erase_rows(p_selector JSON, INOUT p_after TEXT, OUT p_rows INT)
MODIFIES SQL DATA
BEGIN
  DECLARE v_refused, v_held, v_ids JSON;

  CALL find_erasable_rows(p_selector, p_after, v_refused, v_held);

  -- This waits for a row that is moving to refused_rows, where a later call finds it.
  DELETE held
  FROM JSON_TABLE(v_held, '$[*]' COLUMNS (position BIGINT PATH '$')) item
  STRAIGHT_JOIN held_rows held FORCE INDEX (held_rows_position)
    ON held.position = item.position;
  SET p_rows = ROW_COUNT();

  -- A row may have been refused because another event has its id.
  SELECT JSON_ARRAYAGG(refused.event_id)
  INTO v_ids
  FROM JSON_TABLE(v_refused, '$[*]' COLUMNS (id BIGINT PATH '$')) item
  STRAIGHT_JOIN refused_rows refused FORCE INDEX (PRIMARY)
    ON refused.id = item.id
  WHERE (SELECT COUNT(*) FROM events event FORCE INDEX (PRIMARY) WHERE event.id = refused.event_id) = 0;

  CALL forget_audited_events(v_ids);

  DELETE refused
  FROM JSON_TABLE(v_refused, '$[*]' COLUMNS (id BIGINT PATH '$')) item
  STRAIGHT_JOIN refused_rows refused FORCE INDEX (PRIMARY)
    ON refused.id = item.id;
  SET p_rows = p_rows + ROW_COUNT();
END
