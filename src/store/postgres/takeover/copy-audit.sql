-- Copies one batch of the audit log. Each entry keeps its ID unless the new log already reached
-- that ID.
LOCK TABLE audit IN SHARE ROW EXCLUSIVE MODE;

DO $$
DECLARE
  -- Keep batches small because one entry can list thousands of events.
  c_batch_rows CONSTANT integer := 50;
  c_sequence CONSTANT text := pg_get_serial_sequence('audit', 'id');
  v_entry record;
  v_id bigint;
  v_rows integer := 0;
BEGIN
  FOR v_entry IN
    SELECT entry.*, derived.request
    FROM {{old}}.outbox_audit AS entry
    -- Derive the request ID from the entry so that it shows whether the entry was already copied.
    CROSS JOIN LATERAL (
      SELECT CAST(left(encode(sha256(int8send(entry.id) || timestamptz_send(entry.at)), 'hex'), 32) AS uuid) AS request
    ) AS derived
    WHERE NOT EXISTS (SELECT FROM audit WHERE audit.request = derived.request)
    ORDER BY entry.id
    LIMIT c_batch_rows
  LOOP
    v_id := greatest(v_entry.id, (SELECT max(id) + 1 FROM audit));
    INSERT INTO audit (id, at, actor, action, reason, filter, request, event_ids)
    OVERRIDING SYSTEM VALUE
    VALUES (
      v_id, v_entry.at, v_entry.actor, v_entry.action, v_entry.reason, v_entry.filter, v_entry.request,
      CAST(ARRAY(SELECT json_array_elements_text(v_entry.event_ids)) AS uuid[])
    );
    PERFORM setval(c_sequence, greatest(v_id, nextval(c_sequence)));
    v_rows := v_rows + 1;
  END LOOP;

  UPDATE {{progress}} SET resume_at = CASE WHEN v_rows = c_batch_rows THEN 'next batch' END;
END $$;
