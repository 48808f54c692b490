-- Searches one page of the audit log for entries with a partial match of p_wanted. These are the
-- entries whose redaction depends on the partialMatches choice. Sets p_entries to a JSON array of
-- their IDs, or to NULL if there are none.
--
-- p_after is the cursor. Specify NULL for the first call, and repeat until it's NULL again.
CREATE PROCEDURE outbox.find_partial_entries(p_wanted TEXT, INOUT p_after BIGINT, OUT p_entries JSON)
READS SQL DATA
BEGIN
  -- Must match c_page_rows in redact_audit.sql.
  DECLARE c_page_rows INT DEFAULT 2000;

  DECLARE v_erasing JSON DEFAULT read_selector(JSON_OBJECT('containing', p_wanted, 'partialMatches', 'erase'));
  DECLARE v_keeping JSON DEFAULT read_selector(JSON_OBJECT('containing', p_wanted, 'partialMatches', 'keep'));
  DECLARE v_after BIGINT DEFAULT COALESCE(p_after, 0);

  SELECT
    IF(COUNT(*) = c_page_rows, MAX(page.id), NULL),
    JSON_EXTRACT(JSON_ARRAYAGG(JSON_OBJECT(IF(page.is_partial, 'partial', 'other'), page.id)), '$[*].partial')
  INTO p_after, p_entries
  FROM (
    SELECT
      id,
      IF(
        contains_text(reason, p_wanted, FALSE) OR contains_text(CAST(filter AS CHAR), p_wanted, FALSE),
        redact(reason, v_erasing) <> redact(reason, v_keeping)
          OR redact_filter(filter, v_erasing, NULL) <> redact_filter(filter, v_keeping, NULL),
        FALSE
      ) AS is_partial
    FROM audit FORCE INDEX (PRIMARY)
    WHERE id > v_after
    ORDER BY id
    LIMIT c_page_rows
  ) page;
END
