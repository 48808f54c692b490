-- Lets relays claim a batch of the parked rows. Until then, newer events of the same key wait behind them.
DO $$
DECLARE
  c_batch_rows CONSTANT integer := 5000;
BEGIN
  -- Whoever changes a queue takes its destination lock first.
  PERFORM FROM destinations ORDER BY name FOR UPDATE;

  WITH batch AS (
    DELETE FROM {{old}}.outbox_takeover_copied
    WHERE event_id = ANY (ARRAY(SELECT event_id FROM {{old}}.outbox_takeover_copied ORDER BY seq LIMIT c_batch_rows))
    RETURNING event_id, retry_at
  )
  UPDATE queue
  -- An event without a route is due at once, so that it is routed before the later events of its key.
  SET next_at = COALESCE(CASE WHEN queue.destination <> '' THEN batch.retry_at END, queue.due_at)
  FROM batch
  WHERE queue.event_id = batch.event_id
    -- IS TRUE hides the value from the statistics, which have not seen the parked rows.
    AND (queue.next_at = {{parked}}) IS TRUE;

  UPDATE {{progress}} SET resume_at = (SELECT min(seq) FROM {{old}}.outbox_takeover_copied);
  IF NOT EXISTS (SELECT FROM {{old}}.outbox_takeover_copied) THEN
    DROP TABLE {{old}}.outbox_takeover_copied;
  END IF;
END $$;
