-- Deletes the events in p_ids, a JSON array, from every table and unblocks their ordering keys.
-- Removing an event doesn't change the order of the others. The caller is erase_step().
--
-- An event is left intact and counted in p_held if it can't be erased yet, for example because it's
-- leased, locked by a writer or blocking a later event that must also be erased. For all cases, see
-- lock_erasable.sql and spare_blockers.sql.
--
-- STRAIGHT_JOIN and FORCE INDEX force one lookup per event because a scan would wait for writers.
CREATE PROCEDURE outbox.erase_events(
  p_ids JSON,
  p_selector JSON,
  p_last_blockers JSON,
  OUT p_erased INT,
  OUT p_undelivered INT,
  OUT p_held INT
)
MODIFIES SQL DATA
BEGIN
  -- Must match c_slots in key_floor.sql.
  DECLARE c_floor_slots INT DEFAULT 16384;

  DECLARE v_ids, v_locks, v_queued, v_floors, v_refusers, v_failures JSON;
  DECLARE v_skipped INT;

  CALL lock_erasable(p_ids, p_selector, v_ids, v_locks);
  CALL spare_blockers(v_ids, p_ids, p_last_blockers);
  SET p_held = JSON_LENGTH(p_ids) - COALESCE(JSON_LENGTH(v_ids), 0);

  SELECT
    COUNT(*),
    COUNT(*) - COUNT((
      SELECT 1
      FROM receipts receipt FORCE INDEX (PRIMARY)
      WHERE receipt.event_id = event.id
        AND receipt.outcome = 'delivered'
      LIMIT 1
    )),
    JSON_ARRAYAGG(CRC32(event.ordering_key) % c_floor_slots)
  INTO p_erased, p_undelivered, v_floors
  FROM JSON_TABLE(v_ids, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
  STRAIGHT_JOIN events event FORCE INDEX (PRIMARY)
    ON event.id = item.id;

  SELECT JSON_ARRAYAGG(JSON_OBJECT(
    'seq', queued.seq,
    'destination', queued.destination,
    'key', queued.ordering_key,
    'refuser', IF(queued.last_error IS NULL, NULL, queued.destination)
  ))
  INTO v_queued
  FROM JSON_TABLE(v_ids, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
  STRAIGHT_JOIN queue queued FORCE INDEX (queue_event)
    ON queued.event_id = item.id;

  SELECT JSON_ARRAYAGG(receipt.destination)
  INTO v_refusers
  FROM JSON_TABLE(v_ids, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
  STRAIGHT_JOIN receipts receipt FORCE INDEX (PRIMARY)
    ON receipt.event_id = item.id
  WHERE receipt.error IS NOT NULL;

  DELETE queued
  FROM JSON_TABLE(v_queued, '$[*]' COLUMNS (
    seq BIGINT PATH '$.seq',
    destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.destination'
  )) item
  STRAIGHT_JOIN queue queued FORCE INDEX (PRIMARY)
    ON queued.seq = item.seq
    AND queued.destination = item.destination;

  DELETE receipt
  FROM JSON_TABLE(v_ids, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
  STRAIGHT_JOIN receipts receipt FORCE INDEX (PRIMARY)
    ON receipt.event_id = item.id;

  DELETE event
  FROM JSON_TABLE(v_ids, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
  STRAIGHT_JOIN events event FORCE INDEX (PRIMARY)
    ON event.id = item.id;

  CALL delete_unused_locks(v_locks);
  CALL wake(v_queued);

  -- Delete the ordering keys' floors (see key_floor.sql) because each contains a hash of its key.
  -- This only slows down the next search for the key's oldest queued event.
  DELETE known
  FROM destinations destination
  STRAIGHT_JOIN JSON_TABLE(v_floors, '$[*]' COLUMNS (slot INT PATH '$')) item
  STRAIGHT_JOIN key_floors known FORCE INDEX (PRIMARY)
    ON known.destination = destination.name
    AND known.slot = item.slot;

  -- If a destination rejected one of these events, its last error might quote the event, so redact
  -- that error. The keep_pause trigger preserves the reason for an operator's pause.
  UPDATE destinations
  SET error = '[erased]'
  WHERE error IS NOT NULL
    AND (name MEMBER OF (v_refusers) OR name MEMBER OF (JSON_EXTRACT(v_queued, '$[*].refuser')));

  -- Keep the failures because a consumer can still receive the events, and an operator might need to
  -- discard them. record_failure() stores a message only while it has a lock on the event. No rows are
  -- skipped because lock_erasable() has locked them.
  SELECT JSON_ARRAYAGG(JSON_ARRAY(failure.event_id, failure.consumer, failure.replay_id))
  INTO v_failures
  FROM JSON_TABLE(v_ids, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
  STRAIGHT_JOIN consumer_failures failure FORCE INDEX (PRIMARY)
    ON failure.event_id = item.id
  WHERE failure.message IS NOT NULL;

  CALL replace_failure_messages(v_failures, NULL, v_skipped);

  UPDATE event_scan
  SET start_id = NULL
  WHERE start_id MEMBER OF (v_ids);

  CALL forget_audited_events(v_ids);
END
