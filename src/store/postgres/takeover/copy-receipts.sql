-- Copies one batch of the receipts written before the takeover started.
DO $$
DECLARE
  c_batch_rows CONSTANT integer := 10000;
  v_from uuid := (SELECT COALESCE(resume_at, '00000000-0000-0000-0000-000000000000') FROM {{progress}});
  v_ids uuid[];
BEGIN
  v_ids := ARRAY(
    SELECT event_id
    FROM {{old}}.outbox_receipt
    WHERE event_id >= v_from
    ORDER BY event_id
    LIMIT c_batch_rows + 1
  );
  PERFORM {{old}}.outbox_takeover_copy_receipts(v_ids);
  UPDATE {{progress}} SET resume_at = v_ids[c_batch_rows + 1];
END $$;
