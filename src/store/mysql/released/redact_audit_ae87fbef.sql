-- Removes the value of a selector from read_selector() from the reasons and filters of one page of the audit log. p_after is NULL
-- at first, and is moved for the next call. It is NULL again at the end.
--
-- Actors stay. Otherwise an operator could erase who did what.
CREATE PROCEDURE outbox.redact_audit_ae87fbef(p_selector JSON, INOUT p_after TEXT)
MODIFIES SQL DATA
BEGIN
  DECLARE c_page_rows INT DEFAULT 2000;

  DECLARE v_ids JSON DEFAULT JSON_EXTRACT(p_selector, '$.ids');
  DECLARE v_after BIGINT DEFAULT COALESCE(p_after, 0);
  DECLARE v_entries JSON;

  -- Cleanup may have deleted these events before, and left their ids.
  IF p_after IS NULL THEN
    CALL forget_audited_events_bedf5fc8(v_ids);
  END IF;

  -- An UPDATE with this search would wait for the entries of actions that are still running.
  SELECT IF(COUNT(*) = c_page_rows, MAX(page.id), NULL), JSON_ARRAYAGG(IF(page.has_value, page.id, NULL))
  INTO p_after, v_entries
  FROM (
    SELECT id, redact_4bc441ff(reason, p_selector) <> reason OR redact_filter_5a9fdb84(filter, p_selector, v_ids) <> filter AS has_value
    FROM audit FORCE INDEX (PRIMARY)
    WHERE id > v_after
    ORDER BY id
    LIMIT c_page_rows
  ) page;

  UPDATE JSON_TABLE(v_entries, '$[*]' COLUMNS (id BIGINT PATH '$')) item
  STRAIGHT_JOIN audit entry FORCE INDEX (PRIMARY)
    ON entry.id = item.id
  SET entry.reason = redact_4bc441ff(entry.reason, p_selector),
      entry.filter = redact_filter_5a9fdb84(entry.filter, p_selector, v_ids);
END
