-- Removes the erased events of the JSON array p_ids from the audit entries that changed them. Such an entry also loses the
-- aggregate or the ordering key by which it chose them, whatever the erasure's own selector was. It keeps its count.
CREATE PROCEDURE outbox.forget_audited_events_bedf5fc8(p_ids JSON)
MODIFIES SQL DATA
BEGIN
  DECLARE v_entries JSON;

  SELECT JSON_ARRAYAGG(JSON_OBJECT(
    'id', entry.id,
    'own', JSON_MERGE_PATCH('{}', JSON_OBJECT(
      'pattern', value_pattern_25aa77f2(JSON_EXTRACT(entry.filter, '$.aggregateId', '$.orderingKey'), TRUE)
    ))
  ))
  INTO v_entries
  FROM (
    SELECT DISTINCT changed.act_id
    FROM JSON_TABLE(p_ids, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
    STRAIGHT_JOIN audit_events changed FORCE INDEX (PRIMARY)
      ON changed.event_id = item.id
  ) acted
  STRAIGHT_JOIN audit entry FORCE INDEX (PRIMARY)
    ON entry.id = acted.act_id;

  UPDATE JSON_TABLE(v_entries, '$[*]' COLUMNS (id BIGINT PATH '$.id', own JSON PATH '$.own')) item
  STRAIGHT_JOIN audit entry FORCE INDEX (PRIMARY)
    ON entry.id = item.id
  SET entry.reason = redact_4bc441ff(entry.reason, item.own),
      entry.filter = redact_filter_5a9fdb84(entry.filter, item.own, p_ids);

  DELETE changed
  FROM JSON_TABLE(p_ids, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
  STRAIGHT_JOIN audit_events changed FORCE INDEX (PRIMARY)
    ON changed.event_id = item.id;
END
