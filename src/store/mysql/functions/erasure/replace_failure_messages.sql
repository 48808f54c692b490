-- Replaces the messages of the consumers' failures in p_keys, a JSON array of primary keys. Sets
-- p_held to the number of rows that were skipped because another transaction has locked them.
CREATE PROCEDURE outbox.replace_failure_messages(p_keys JSON, p_message TEXT, OUT p_held INT)
MODIFIES SQL DATA
BEGIN
  DECLARE v_locked JSON;

  SELECT JSON_ARRAYAGG(JSON_ARRAY(failure.event_id, failure.consumer, failure.replay_id))
  INTO v_locked
  FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (
    event_id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$[0]',
    consumer VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$[1]',
    replay_id VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$[2]'
  )) item
  STRAIGHT_JOIN consumer_failures failure FORCE INDEX (PRIMARY)
    ON (failure.event_id, failure.consumer, failure.replay_id) = (item.event_id, item.consumer, item.replay_id)
  FOR UPDATE OF failure SKIP LOCKED;

  UPDATE JSON_TABLE(v_locked, '$[*]' COLUMNS (
    event_id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$[0]',
    consumer VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$[1]',
    replay_id VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$[2]'
  )) item
  STRAIGHT_JOIN consumer_failures failure FORCE INDEX (PRIMARY)
    ON (failure.event_id, failure.consumer, failure.replay_id) = (item.event_id, item.consumer, item.replay_id)
  SET failure.message = p_message
  WHERE failure.message IS NOT NULL;

  SET p_held = COALESCE(JSON_LENGTH(p_keys), 0) - COALESCE(JSON_LENGTH(v_locked), 0);
END
