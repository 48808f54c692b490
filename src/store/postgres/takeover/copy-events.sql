-- Copies one batch of the events written to the new schema before the takeover started. They're
-- copied to the old table, which later replaces the new one. Usually there are none.
DO $$
DECLARE
  c_batch_rows CONSTANT integer := 2000;
  c_batch_bytes CONSTANT integer := 32000000;
  v_from uuid := (SELECT COALESCE(resume_at, '00000000-0000-0000-0000-000000000000') FROM {{progress}});
  v_ids uuid[];
  v_clash uuid;
BEGIN
  SELECT array_agg(id ORDER BY id)
  INTO v_ids
  FROM (
    SELECT id, sum(bytes) OVER (ORDER BY id) - bytes AS bytes_before
    FROM (
      SELECT id, octet_length(payload) AS bytes
      FROM events
      WHERE id >= v_from
      ORDER BY id
      LIMIT c_batch_rows
      -- Lock the events so that cleanup cannot delete one before its copy is visible.
      FOR KEY SHARE
    ) AS locked
  ) AS measured
  WHERE bytes_before < c_batch_bytes;

  PERFORM {{old}}.outbox_takeover_copy_events(ARRAY(SELECT events FROM events WHERE id = ANY (v_ids)));

  SELECT events.id
  INTO v_clash
  FROM events
  JOIN {{old}}.outbox ON outbox.id = events.id AND outbox.id = ANY (v_ids)
  WHERE events.id = ANY (v_ids)
    AND (events.event_type, events.payload) <> (outbox.event_type, outbox.payload);
  IF FOUND THEN
    RAISE EXCEPTION '{{old}}.outbox and {{new}}.events hold different events with the id %: delete one of them', v_clash;
  END IF;

  UPDATE {{progress}} SET resume_at = (SELECT id FROM events WHERE id > v_ids[cardinality(v_ids)] ORDER BY id LIMIT 1);
END $$;
