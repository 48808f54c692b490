-- Installs triggers that keep the copies up to date so that large tables can be copied while the
-- outbox is in use. Receipts are copied to the new schema. Events in the new schema are copied to
-- the old table, which later replaces the new events table.
CALL takeover_lock('{{old}}.outbox_receipt', 'receipts', 'events', '{{old}}.outbox');

CREATE FUNCTION {{old}}.outbox_takeover_copy_receipts(p_ids uuid[])
RETURNS void
LANGUAGE sql
-- Together with FILTER, this setting forces a lookup in the audit_events index for each discarded
-- event. Any other plan would read the whole audit log each time.
SET enable_seqscan = off
SET search_path FROM CURRENT AS $$
  INSERT INTO receipts (
    event_id, destination, at, outcome, attempts, replay_id, broker_message_id, event_type, ordering_key, act_id
  )
  SELECT
    receipt.event_id,
    COALESCE(receipt.destination, ''),
    receipt.delivered_at,
    CASE WHEN receipt.discarded THEN 'discarded' ELSE 'delivered' END,
    receipt.attempts,
    CASE WHEN receipt.replays > 0 THEN gen_random_uuid() END,
    receipt.broker_message_id,
    event.event_type,
    event.ordering_key,
    CASE WHEN receipt.discarded THEN
      (SELECT max(id) FILTER (WHERE action = 'discard') FROM audit WHERE event_ids @> ARRAY[receipt.event_id])
    END
  FROM {{old}}.outbox_receipt AS receipt
  -- OFFSET 0 forces an index lookup. A hash join would read all events for each batch.
  LEFT JOIN LATERAL (SELECT * FROM {{old}}.outbox WHERE id = receipt.event_id OFFSET 0) AS event ON true
  WHERE receipt.event_id = ANY (p_ids)
  ON CONFLICT DO NOTHING
$$;

-- Copies events to the old table. If two different events have the same idempotency key, both are
-- kept, but only the event that was already in the old table keeps the key.
CREATE FUNCTION {{old}}.outbox_takeover_copy_events(p_events anyarray)
RETURNS void
LANGUAGE plpgsql
SET search_path FROM CURRENT AS $$
DECLARE
  c_insert CONSTANT text :=
    'INSERT INTO {{old}}.outbox (%1$s, idempotency_key) SELECT %1$s, %2$s FROM unnest($1) ON CONFLICT DO NOTHING';
  v_columns text;
BEGIN
  SELECT string_agg(quote_ident(attname), ', ')
  INTO v_columns
  FROM pg_attribute
  WHERE attrelid = to_regclass('events')
    AND attnum > 0
    AND NOT attisdropped
    AND attgenerated = ''
    AND attname <> 'idempotency_key';

  PERFORM set_config('outbox.mirroring', 'on', true);
  EXECUTE format(c_insert, v_columns, 'idempotency_key') USING p_events;
  EXECUTE format(c_insert, v_columns, 'NULL') USING p_events;
  PERFORM set_config('outbox.mirroring', '', true);
END $$;

-- Recreate the trigger so that it skips copied events. They were written to the new schema, which
-- already handles their delivery.
DROP TRIGGER outbox_enqueue ON {{old}}.outbox;
CREATE TRIGGER outbox_enqueue
AFTER INSERT ON {{old}}.outbox
REFERENCING NEW TABLE AS new_events
FOR EACH STATEMENT
WHEN (current_setting('outbox.mirroring', true) IS DISTINCT FROM 'on')
EXECUTE FUNCTION {{old}}.outbox_enqueue();

CREATE FUNCTION {{old}}.outbox_takeover_mirror()
RETURNS trigger
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path FROM CURRENT AS $$
DECLARE
  v_deleted uuid;
BEGIN
  CASE TG_OP || ' ' || TG_TABLE_NAME
    WHEN 'INSERT outbox_receipt' THEN PERFORM {{old}}.outbox_takeover_copy_receipts(ARRAY[NEW.event_id]);
    WHEN 'INSERT events' THEN PERFORM {{old}}.outbox_takeover_copy_events(ARRAY[NEW]);
    WHEN 'DELETE events' THEN v_deleted := OLD.id;
    -- If cleanup deletes a copied receipt, also delete its event from the old table, where it would
    -- otherwise appear undelivered. Keep the event if it is still in the old queue or the new
    -- events table.
    WHEN 'DELETE receipts' THEN v_deleted := OLD.event_id;
  END CASE;

  IF v_deleted IS NOT NULL THEN
    DELETE FROM {{old}}.outbox
    WHERE id = v_deleted
      AND NOT EXISTS (SELECT FROM {{old}}.outbox_delivery WHERE event_id = v_deleted)
      AND NOT EXISTS (SELECT FROM events WHERE id = v_deleted);
  END IF;
  RETURN NULL;
END $$;

REVOKE ALL
ON FUNCTION {{old}}.outbox_takeover_mirror, {{old}}.outbox_takeover_copy_events, {{old}}.outbox_takeover_copy_receipts
FROM PUBLIC;

CREATE TRIGGER outbox_takeover
AFTER INSERT ON {{old}}.outbox_receipt
FOR EACH ROW EXECUTE FUNCTION {{old}}.outbox_takeover_mirror();

CREATE TRIGGER outbox_takeover
AFTER DELETE ON receipts
FOR EACH ROW EXECUTE FUNCTION {{old}}.outbox_takeover_mirror();

CREATE TRIGGER outbox_takeover
AFTER INSERT OR DELETE ON events
FOR EACH ROW EXECUTE FUNCTION {{old}}.outbox_takeover_mirror();
ALTER TABLE events ENABLE ALWAYS TRIGGER outbox_takeover;
