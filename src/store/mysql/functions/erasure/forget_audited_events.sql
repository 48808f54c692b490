-- Removes the erased events in p_ids, a JSON array, from the audit entries for actions that
-- affected them. If an entry selected its events by aggregate ID or ordering key, that value is
-- also redacted, regardless of the erasure's selector. The entry's event count doesn't change.
CREATE PROCEDURE outbox.forget_audited_events(p_ids JSON)
MODIFIES SQL DATA
BEGIN
  DECLARE v_entries JSON;

  SELECT JSON_ARRAYAGG(JSON_OBJECT(
    'id', entry.id,
    'own', JSON_MERGE_PATCH('{}', JSON_OBJECT(
      'pattern', value_pattern(JSON_EXTRACT(entry.filter, '$.aggregateId', '$.orderingKey'), TRUE)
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
  SET entry.reason = redact(entry.reason, item.own),
      entry.filter = redact_filter(entry.filter, item.own, p_ids);

  DELETE changed
  FROM JSON_TABLE(p_ids, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
  STRAIGHT_JOIN audit_events changed FORCE INDEX (PRIMARY)
    ON changed.event_id = item.id;
END
