-- Removes the selector's value from the reasons and filters on one page of the audit log. Actors
-- are never redacted because an operator could otherwise erase the record of who did what.
--
-- p_selector comes from read_selector(). p_after is the cursor. Specify NULL for the first call,
-- and repeat until it's NULL again.
CREATE PROCEDURE outbox.redact_audit(p_selector JSON, INOUT p_after TEXT)
MODIFIES SQL DATA
BEGIN
  DECLARE c_page_rows INT DEFAULT 2000;

  DECLARE v_ids JSON DEFAULT JSON_EXTRACT(p_selector, '$.ids');
  DECLARE v_type VARCHAR(255) DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_selector, '$.aggregateType'));
  DECLARE v_after BIGINT DEFAULT COALESCE(p_after, 0);
  DECLARE v_entries JSON;

  -- The audit log can still contain the IDs of events that cleanup already deleted.
  IF p_after IS NULL THEN
    CALL forget_audited_events(v_ids);
  END IF;

  -- Read first, then update by primary key. Searching in the UPDATE would wait for the entries of
  -- uncommitted actions.
  SELECT IF(COUNT(*) = c_page_rows, MAX(page.id), NULL), JSON_ARRAYAGG(IF(page.has_value, page.id, NULL))
  INTO p_after, v_entries
  FROM (
    SELECT id, redact(reason, p_selector) <> reason OR redact_filter(filter, p_selector, v_ids) <> filter AS has_value
    FROM audit FORCE INDEX (PRIMARY)
    WHERE id > v_after
    ORDER BY id
    LIMIT c_page_rows
  ) page;

  -- An entry about an erased event lists fewer events than it counts: see forget_audited_events.sql.
  SELECT JSON_ARRAYAGG(JSON_OBJECT('id', entry.id, 'selector', IF(
    entry.events > (SELECT COUNT(*) FROM audit_events changed FORCE INDEX (audit_act) WHERE changed.act_id = entry.id),
    p_selector,
    narrow_selector(p_selector)
  )))
  INTO v_entries
  FROM JSON_TABLE(v_entries, '$[*]' COLUMNS (id BIGINT PATH '$')) item
  STRAIGHT_JOIN audit entry FORCE INDEX (PRIMARY)
    ON entry.id = item.id
  -- Skip an entry that selected this aggregate ID but changed only the events of another type.
  WHERE NOT IF(
    JSON_EXTRACT(entry.filter, '$.aggregateId') = JSON_EXTRACT(p_selector, '$.aggregateId'),
    (
      SELECT COUNT(*) = entry.events AND MAX(event.aggregate_type <> v_type) IS TRUE
      FROM audit_events changed FORCE INDEX (audit_act)
      LEFT JOIN events event FORCE INDEX (PRIMARY)
        ON event.id = changed.event_id
      WHERE changed.act_id = entry.id
    ),
    FALSE
  );

  UPDATE JSON_TABLE(v_entries, '$[*]' COLUMNS (id BIGINT PATH '$.id', selector JSON PATH '$.selector')) item
  STRAIGHT_JOIN audit entry FORCE INDEX (PRIMARY)
    ON entry.id = item.id
  SET entry.reason = redact(entry.reason, item.selector),
      entry.filter = redact_filter(entry.filter, item.selector, v_ids);
END
