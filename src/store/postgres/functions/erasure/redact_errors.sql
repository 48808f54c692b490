-- Examines one page of the queue and of the receipts for the value of a selector from read_selector(). p_after is null at first,
-- and then the next_after of the call before. That is null at the end.
--
-- An error about one request is stored for all of its events, so the error of any event may quote the value. It is replaced.
-- "orphans" lists the events that were deleted by hand, and whose rows here still have the value as their ordering key.
CREATE OR REPLACE FUNCTION redact_errors(p_selector jsonb, p_after uuid, OUT orphans uuid[], OUT next_after uuid)
LANGUAGE plpgsql
SET search_path FROM CURRENT
SET plan_cache_mode = force_custom_plan
AS $$
DECLARE
  c_page_rows       CONSTANT integer := 50000;
  -- A shorter value would match a status code or a port.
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

  -- One statement has one snapshot, so it sees an event that is being delivered in one table or the other.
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
