-- Deletes the rows that find_adopted_rows() finds, and sets p_rows to their number. One that becomes an event meanwhile is found
-- by the search that follows.
CREATE PROCEDURE outbox.erase_adopted_rows_b19ce72e(p_selector JSON, OUT p_rows INT)
MODIFIES SQL DATA
BEGIN
  DECLARE v_refused, v_held, v_ids JSON;

  CALL find_adopted_rows_3b3a7008(p_selector, v_refused, v_held);

  -- A held row may move to refused_rows. This waits for such a move, and the second search sees its result.
  DELETE held
  FROM JSON_TABLE(v_held, '$[*]' COLUMNS (position BIGINT PATH '$')) item
  STRAIGHT_JOIN held_rows held FORCE INDEX (held_rows_position)
    ON held.position = item.position;
  SET p_rows = ROW_COUNT();

  IF p_rows < JSON_LENGTH(v_held) THEN
    CALL find_adopted_rows_3b3a7008(p_selector, v_refused, v_held);
  END IF;

  -- A row may have been refused because another event has its id.
  SELECT JSON_ARRAYAGG(refused.event_id)
  INTO v_ids
  FROM JSON_TABLE(v_refused, '$[*]' COLUMNS (id BIGINT PATH '$')) item
  STRAIGHT_JOIN refused_rows refused FORCE INDEX (PRIMARY)
    ON refused.id = item.id
  WHERE (SELECT COUNT(*) FROM events event FORCE INDEX (PRIMARY) WHERE event.id = refused.event_id) = 0;

  CALL forget_audited_events_bedf5fc8(v_ids);

  DELETE refused
  FROM JSON_TABLE(v_refused, '$[*]' COLUMNS (id BIGINT PATH '$')) item
  STRAIGHT_JOIN refused_rows refused FORCE INDEX (PRIMARY)
    ON refused.id = item.id;
  SET p_rows = p_rows + ROW_COUNT();
END
