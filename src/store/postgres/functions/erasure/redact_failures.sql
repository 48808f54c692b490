-- Searches one page of consumers' failures, and redacts the messages that contain the selector's
-- value. A handler can quote the value while it handles any event. As in redact_errors.sql, messages
-- aren't redacted if the value is shorter than c_min_value_chars or the erasure is by ID.
--
-- The held result counts the messages that remain because another transaction has locked them.
--
-- p_selector comes from read_selector(). Specify null for p_after in the first call, and pass each
-- next_after to the following call until it's null.
CREATE OR REPLACE FUNCTION redact_failures(p_selector jsonb, p_after uuid, OUT held integer, OUT next_after uuid)
LANGUAGE plpgsql
SET search_path FROM CURRENT
SET plan_cache_mode = force_custom_plan
AS $$
DECLARE
  c_page_rows       CONSTANT integer := 10000;
  c_min_value_chars CONSTANT integer := 6;
  v_from            uuid := COALESCE(p_after, '00000000-0000-0000-0000-000000000000');
BEGIN
  held := 0;
  IF (length(p_selector ->> 'value') >= c_min_value_chars) IS NOT TRUE THEN
    RETURN;
  END IF;

  SELECT event_id
  INTO next_after
  FROM consumer_failures
  WHERE event_id > v_from
  ORDER BY event_id
  OFFSET c_page_rows
  LIMIT 1;

  WITH quoting AS MATERIALIZED (
    SELECT event_id, consumer, replay_id
    FROM consumer_failures
    WHERE event_id BETWEEN v_from AND COALESCE(next_after, 'ffffffff-ffff-ffff-ffff-ffffffffffff')
      AND redact(message, p_selector) <> message
  ),
  locked AS MATERIALIZED (
    SELECT event_id, consumer, replay_id
    FROM consumer_failures AS failure
    JOIN quoting USING (event_id, consumer, replay_id)
    FOR UPDATE OF failure SKIP LOCKED
  ),
  redacted AS (
    UPDATE consumer_failures
    SET message = '[erased]'
    WHERE (event_id, consumer, replay_id) IN (SELECT * FROM locked)
      AND message IS NOT NULL
  )
  SELECT (SELECT count(*) FROM quoting) - (SELECT count(*) FROM locked)
  INTO held;
END $$;
