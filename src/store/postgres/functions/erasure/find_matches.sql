-- Finds the next batch of everything that an erasure must review before it deletes anything: the
-- events, then the rows from adopted tables, and then the audit entries with a partial match.
-- Specify null for p_after in the first call, and pass each next_after to the following call until
-- it's null.
CREATE OR REPLACE FUNCTION find_matches(
  p_selector jsonb,
  p_after text,
  OUT ids uuid[],
  OUT refused bigint[],
  OUT held bigint[],
  OUT sources text[],
  OUT entries bigint[],
  OUT next_after text
)
LANGUAGE plpgsql
SET search_path FROM CURRENT
AS $$
DECLARE
  -- A cursor from find_erasable() has no table field.
  v_table text := COALESCE(CAST(p_after AS json) ->> 'table', 'events');
  v_entry bigint;
BEGIN
  next_after := p_after;

  IF v_table = 'events' THEN
    SELECT batch.ids, batch.next_after
    INTO ids, next_after
    FROM find_erasable(p_selector, p_after) AS batch;
  END IF;

  IF v_table IN ('held_rows', 'refused_rows') OR next_after IS NULL THEN
    SELECT batch.refused, batch.held, batch.sources, batch.next_after
    INTO refused, held, sources, next_after
    FROM find_erasable_rows(p_selector, next_after) AS batch;
  END IF;

  IF p_selector ->> 'by' = 'containing' AND (v_table = 'audit' OR next_after IS NULL) THEN
    SELECT batch.entries, batch.next_after
    INTO entries, v_entry
    FROM find_partial_entries(p_selector ->> 'value', CAST(CAST(next_after AS json) ->> 'number' AS bigint)) AS batch;

    next_after := CASE WHEN v_entry IS NOT NULL THEN json_build_object('table', 'audit', 'number', v_entry) END;
  END IF;
END $$;
