-- Searches one page of the queue and the receipts for the selector's value, and redacts the errors
-- that contain it. A request's error is stored for every event in that request, so any event's
-- error might quote the value. Errors aren't redacted if the value is shorter than
-- c_min_value_chars. For an erasure by ID, this function does nothing.
--
-- The orphans result lists manually deleted events if their remaining rows contain the value in the
-- ordering key.
--
-- p_selector comes from read_selector(). Specify null for p_after in the first call, and pass each
-- next_after to the following call until it's null.
CREATE OR REPLACE FUNCTION redact_errors(p_selector jsonb, p_after uuid, OUT orphans uuid[], OUT next_after uuid)
LANGUAGE plpgsql
SET search_path FROM CURRENT
SET plan_cache_mode = force_custom_plan
AS $$
DECLARE
  c_page_rows       CONSTANT integer := 50000;
  -- A shorter value could match a status code or port in an error.
  c_min_value_chars CONSTANT integer := 6;
  v_value           text := p_selector ->> 'value';
  v_pattern         text := p_selector ->> 'pattern';
  v_from            uuid := COALESCE(p_after, '00000000-0000-0000-0000-000000000000');
  v_to              uuid;
  v_quoting         uuid[];
BEGIN
  IF v_value IS NULL THEN
    RETURN;
  END IF;

  next_after := least(
    (SELECT event_id FROM queue WHERE event_id > v_from ORDER BY event_id OFFSET c_page_rows LIMIT 1),
    (SELECT event_id FROM receipts WHERE event_id > v_from ORDER BY event_id OFFSET c_page_rows LIMIT 1)
  );
  v_to := COALESCE(next_after, 'ffffffff-ffff-ffff-ffff-ffffffffffff');

  -- Read the queue and the receipts in one snapshot so that an event that is being delivered
  -- appears in one of them.
  SELECT
    array_agg(DISTINCT event_id) FILTER (
      WHERE CASE WHEN ordering_key ~* v_pattern THEN NOT EXISTS (SELECT FROM events WHERE id = page.event_id OFFSET 0) END
    ),
    array_agg(event_id) FILTER (
      WHERE CASE WHEN error IS NOT NULL AND length(v_value) >= c_min_value_chars THEN redact(error, p_selector) <> error END
    )
  INTO orphans, v_quoting
  FROM (
    SELECT event_id, ordering_key, last_error AS error
    FROM queue
    WHERE event_id BETWEEN v_from AND v_to
    UNION ALL
    SELECT event_id, ordering_key, error
    FROM receipts
    WHERE event_id BETWEEN v_from AND v_to
  ) AS page;

  IF v_quoting IS NOT NULL THEN
    PERFORM
    FROM destinations
    ORDER BY name
    FOR UPDATE;

    UPDATE queue
    SET last_error = '[erased]'
    WHERE event_id = ANY (v_quoting)
      AND redact(last_error, p_selector) <> last_error;

    UPDATE receipts
    SET error = '[erased]'
    WHERE event_id = ANY (v_quoting)
      AND redact(error, p_selector) <> error;
  END IF;
END $$;
