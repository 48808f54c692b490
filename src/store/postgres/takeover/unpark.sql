-- Unparks one batch of the copied rows so that relays can claim them. Until then, newer events with
-- the same key wait behind them.
DO $$
DECLARE
  c_batch_rows CONSTANT integer := 5000;
BEGIN
  -- Updating queued events requires their destination locks.
  PERFORM FROM destinations ORDER BY name FOR UPDATE;

  WITH batch AS (
    DELETE FROM {{old}}.outbox_takeover_copied
    WHERE event_id = ANY (ARRAY(SELECT event_id FROM {{old}}.outbox_takeover_copied ORDER BY seq LIMIT c_batch_rows))
    RETURNING event_id, retry_at
  )
  UPDATE queue
  -- Ignore the retry delay for an unrouted event so that it is routed before later events with the
  -- same key.
  SET next_at = COALESCE(CASE WHEN queue.destination <> '' THEN batch.retry_at END, queue.due_at)
  FROM batch
  WHERE queue.event_id = batch.event_id
    -- IS TRUE stops the planner from using the statistics, which do not include the parked rows.
    AND (queue.next_at = {{parked}}) IS TRUE;

  UPDATE {{progress}} SET resume_at = (SELECT min(seq) FROM {{old}}.outbox_takeover_copied);
  IF NOT EXISTS (SELECT FROM {{old}}.outbox_takeover_copied) THEN
    DROP TABLE {{old}}.outbox_takeover_copied;
  END IF;
END $$;
