-- Returns an audit entry's filter with each field in c_fields redacted if it contains the
-- selector's value. In the filter's list of IDs, each ID from p_ids is replaced with the nil UUID
-- to preserve the list's length. p_selector comes from read_selector(), and p_ids is a JSON array.
CREATE FUNCTION outbox.redact_filter(p_filter JSON, p_selector JSON, p_ids JSON)
RETURNS JSON
READS SQL DATA
BEGIN
  DECLARE c_nil_id CHAR(36) DEFAULT '00000000-0000-0000-0000-000000000000';
  DECLARE c_fields JSON DEFAULT JSON_ARRAY(
    'aggregateId', 'orderingKey', 'eventType', 'eventTypes', 'after', 'sourceId', 'aggregateTypes'
  );

  DECLARE v_filter JSON DEFAULT p_filter;
  DECLARE v_index INT DEFAULT 0;
  DECLARE v_path, v_text TEXT;
  DECLARE v_ids JSON;

  WHILE v_index < JSON_LENGTH(c_fields) DO
    SET v_path = CONCAT('$.', JSON_UNQUOTE(JSON_EXTRACT(c_fields, CONCAT('$[', v_index, ']'))));
    SET v_text = JSON_UNQUOTE(JSON_EXTRACT(v_filter, v_path));
    IF v_text IS NOT NULL AND redact(v_text, p_selector) <> v_text THEN
      SET v_filter = JSON_REPLACE(v_filter, v_path, CAST(
        IF(JSON_TYPE(JSON_EXTRACT(v_filter, v_path)) = 'ARRAY', '["[erased]"]', '"[erased]"') AS JSON
      ));
    END IF;
    SET v_index = v_index + 1;
  END WHILE;

  IF JSON_OVERLAPS(JSON_EXTRACT(v_filter, '$.ids'), p_ids) THEN
    SELECT JSON_ARRAYAGG(IF(listed.id MEMBER OF (p_ids), c_nil_id, listed.id))
    INTO v_ids
    FROM JSON_TABLE(p_filter, '$.ids[*]' COLUMNS (id VARCHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) listed;
    SET v_filter = JSON_REPLACE(v_filter, '$.ids', v_ids);
  END IF;

  -- An abandoned erasure's "next" cursor might contain erased IDs. Removing the cursor would
  -- restart an erasure that's still running, so remove it only if none of its batch is queued.
  IF JSON_EXTRACT(v_filter, '$.next.batch') IS NOT NULL THEN
    SELECT IF(COUNT(*) = 0, JSON_REMOVE(v_filter, '$.next'), v_filter)
    INTO v_filter
    FROM JSON_TABLE(p_filter, '$.next.batch[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
    STRAIGHT_JOIN queue queued FORCE INDEX (queue_event)
      ON queued.event_id = item.id;
  END IF;

  -- An erasure that stopped after its check still lists the events that it found.
  IF JSON_EXTRACT(v_filter, '$.next.found') IS NOT NULL THEN
    SELECT IF(COUNT(*) < JSON_LENGTH(p_filter, '$.next.found'), JSON_REMOVE(v_filter, '$.next'), v_filter)
    INTO v_filter
    FROM JSON_TABLE(p_filter, '$.next.found[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
    STRAIGHT_JOIN events event FORCE INDEX (PRIMARY)
      ON event.id = item.id;
  END IF;

  RETURN v_filter;
END
