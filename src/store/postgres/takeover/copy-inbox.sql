-- Copies one batch of the inbox rows recorded before link-inbox.sql linked the old and new inbox
-- tables.
--
-- The lock timeout is shorter than the default deadlock_timeout, so a deadlock normally aborts this
-- batch instead of a consumer's transaction.
SET LOCAL lock_timeout = '200ms';

DO $$
DECLARE
  c_batch_rows CONSTANT integer := 5000;
  v_from text := (SELECT COALESCE(resume_at, '') FROM {{progress}});
BEGIN
  PERFORM set_config('outbox.mirroring', 'on', true);
  WITH batch AS (
    SELECT event_id, handled_at
    FROM {{old}}.outbox_inbox
    WHERE event_id >= v_from
    ORDER BY event_id
    LIMIT c_batch_rows
  ),
  copied AS (
    INSERT INTO inbox (event_id, handled_at)
    SELECT event_id, handled_at FROM batch
    ON CONFLICT DO NOTHING
  )
  UPDATE {{progress}} SET resume_at = (SELECT max(event_id) FROM batch HAVING count(*) = c_batch_rows);
END $$;
