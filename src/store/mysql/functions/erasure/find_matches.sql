-- Finds the next batch of everything that an erasure must review before it deletes anything: the
-- events, then the rows from adopted tables, and then the audit entries with a partial match. Each
-- result is a JSON array, or NULL if it's empty. p_after is the cursor. Specify NULL for the first
-- call, and repeat until it's NULL again.
CREATE PROCEDURE outbox.find_matches(
  p_selector JSON,
  INOUT p_after TEXT,
  OUT p_ids JSON,
  OUT p_refused JSON,
  OUT p_held JSON,
  OUT p_entries JSON
)
READS SQL DATA
BEGIN
  -- A cursor from find_erasable() has no "table" field.
  DECLARE v_table VARCHAR(20) DEFAULT COALESCE(JSON_UNQUOTE(JSON_EXTRACT(p_after, '$.table')), 'events');
  DECLARE v_entry BIGINT;

  IF v_table = 'events' THEN
    CALL find_erasable(p_selector, p_after, p_ids);
  END IF;

  IF v_table IN ('held_rows', 'refused_rows') OR p_after IS NULL THEN
    CALL find_erasable_rows(p_selector, p_after, p_refused, p_held);
  END IF;

  IF JSON_CONTAINS_PATH(p_selector, 'one', '$.containing') AND (v_table = 'audit' OR p_after IS NULL) THEN
    SET v_entry = JSON_VALUE(p_after, '$.number' RETURNING SIGNED);
    CALL find_partial_entries(JSON_UNQUOTE(JSON_EXTRACT(p_selector, '$.value')), v_entry, p_entries);
    SET p_after = IF(v_entry IS NULL, NULL, JSON_OBJECT('table', 'audit', 'number', v_entry));
  END IF;
END
