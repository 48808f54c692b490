-- Searches one page of the audit log for entries with a partial match of p_wanted. These are the
-- entries whose redaction depends on the partialMatches choice. The entries result is null if there
-- are none.
--
-- Specify null for p_after in the first call, and pass each next_after to the following call until
-- it's null.
CREATE OR REPLACE FUNCTION find_partial_entries(p_wanted text, p_after bigint, OUT entries bigint[], OUT next_after bigint)
LANGUAGE plpgsql
SET search_path FROM CURRENT
SET plan_cache_mode = force_custom_plan
AS $$
DECLARE
  -- Must match c_page_rows in redact_audit.sql.
  c_page_rows CONSTANT integer := 2000;
  v_erasing   jsonb := read_selector(CAST(json_build_object('containing', p_wanted, 'partialMatches', 'erase') AS text));
  v_keeping   jsonb := read_selector(CAST(json_build_object('containing', p_wanted, 'partialMatches', 'keep') AS text));
BEGIN
  SELECT
    array_agg(page.id) FILTER (
      WHERE CASE WHEN contains_text(concat_ws(chr(10), page.reason, page.filter), p_wanted, false) THEN
        redact(page.reason, v_erasing) <> redact(page.reason, v_keeping)
        OR redact_filter(page.filter, v_erasing, '{}') <> redact_filter(page.filter, v_keeping, '{}')
      END
    ),
    CASE WHEN count(*) = c_page_rows THEN max(page.id) END
  INTO entries, next_after
  FROM (
    SELECT id, reason, CAST(filter AS jsonb) AS filter
    FROM audit
    WHERE p_after IS NULL OR id > p_after
    ORDER BY id
    LIMIT c_page_rows
  ) AS page;
END $$;
