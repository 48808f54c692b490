-- Returns the ID of the event with the specified idempotency key, or null if there is none. The
-- writer calls this function in SERIALIZABLE transactions.
--
-- At that isolation level, a SELECT would take a predicate lock on a whole index page, causing
-- writers with unrelated keys to fail with SQLSTATE 40001. ON CONFLICT finds the row without a
-- predicate lock. The INSERT is always rolled back, so it has no effect and doesn't retain any
-- locks.
CREATE OR REPLACE FUNCTION find_event_id(p_idempotency_key text)
RETURNS uuid
LANGUAGE plpgsql
STRICT
SECURITY DEFINER
SET search_path FROM CURRENT
AS $$
DECLARE
  c_probe_id CONSTANT uuid := gen_random_uuid();
  v_id uuid;
BEGIN
  INSERT INTO events AS e (id, event_type, payload, idempotency_key)
  VALUES (c_probe_id, 'OutboxProbe', '{}', p_idempotency_key)
  ON CONFLICT (idempotency_key) WHERE idempotency_key IS NOT NULL
  DO UPDATE SET event_version = e.event_version
  RETURNING e.id INTO v_id;

  RAISE SQLSTATE 'OBUND' USING MESSAGE = 'undo the probe';
EXCEPTION
  WHEN SQLSTATE 'OBUND' THEN
    RETURN nullif(v_id, c_probe_id);
END $$;

GRANT EXECUTE ON FUNCTION find_event_id(text) TO outbox_writer;
