-- Writes the event for a row from an adopted table. If the row is invalid, it's stored in
-- refused_rows instead, unless it's already there. Returns 'sent', 'duplicate' or the reason that
-- the row is invalid. An invalid pending row that's already in refused_rows counts as a duplicate.
-- If p_row already has a reason, the row is treated as invalid without being checked.
--
-- p_origin specifies where the row came from:
--   new       It was just inserted.
--   held      It was held during a backfill.
--   pending   It's being backfilled and might have been sent before.
--   refused   It's already stored in refused_rows.
CREATE OR REPLACE FUNCTION send_row(p_row refused_rows, p_origin text)
RETURNS text
LANGUAGE plpgsql
SET search_path FROM CURRENT
-- Interpret timestamps without an offset as UTC.
SET timezone = 'UTC'
AS $$
DECLARE
  v_id     uuid := COALESCE(p_row.event_id, adopted_event_id(p_row.source, p_row.source_id, p_row.event_type, p_row.payload));
  v_reason text := COALESCE(p_row.reason, find_row_problem(p_row));
  v_twin   events;
BEGIN
  IF p_origin IN ('pending', 'held') AND v_reason IS NULL THEN
    PERFORM lock_moved_key(p_row.ordering_key, false);
  END IF;

  WHILE v_reason IS NULL LOOP
    INSERT INTO events (
      id, event_type, event_version, aggregate_type, aggregate_id, ordering_key, destination, headers, payload, idempotency_key,
      available_at, created_at
    )
    VALUES (
      v_id,
      p_row.event_type,
      COALESCE(CAST(p_row.event_version AS integer), 1),
      p_row.aggregate_type,
      p_row.aggregate_id,
      p_row.ordering_key,
      p_row.destination,
      adopted_headers(p_row.headers, p_row.source_id),
      p_row.payload,
      p_row.idempotency_key,
      CAST(p_row.available_at AS timestamptz),
      COALESCE(CAST(p_row.created_at AS timestamptz), now())
    )
    ON CONFLICT DO NOTHING;

    IF FOUND THEN
      RETURN 'sent';
    END IF;

    SELECT *
    INTO v_twin
    FROM events
    WHERE id = v_id
      OR idempotency_key = p_row.idempotency_key
    ORDER BY idempotency_key = p_row.idempotency_key DESC NULLS LAST
    LIMIT 1;

    -- Retry the INSERT if cleanup just deleted the conflicting event.
    CONTINUE WHEN NOT FOUND;

    IF p_origin IN ('new', 'held')
      AND (v_twin.idempotency_key = p_row.idempotency_key) IS NOT TRUE
      AND replace(CAST(v_id AS text), '-', '') IS DISTINCT FROM replace(lower(p_row.source_id), '-', '')
    THEN
      -- The table reused an ID that is not a UUID, so this is a separate event with the same
      -- content.
      v_id := gen_random_uuid();
    ELSIF (v_twin.event_type, v_twin.payload) = (p_row.event_type, p_row.payload)
      AND (v_twin.aggregate_id, v_twin.destination) IS NOT DISTINCT FROM (p_row.aggregate_id, p_row.destination)
    THEN
      RETURN 'duplicate';
    ELSIF v_twin.idempotency_key = p_row.idempotency_key THEN
      v_reason := 'idempotency_key is that of another event, with different content';
    ELSE
      v_reason := 'event_id is that of another event, with different content';
    END IF;
  END LOOP;

  IF p_origin = 'pending' THEN
    IF EXISTS (SELECT FROM refused_rows WHERE event_id = v_id AND source = p_row.source) THEN
      RETURN 'duplicate';
    END IF;
  END IF;

  IF p_origin <> 'refused' THEN
    -- Retry until an unused ID is found. Logical replication copies rows but not sequences, so the
    -- next ID might be in use until a migration restores the sequence.
    LOOP
      INSERT INTO refused_rows (
        source, source_id, event_id, reason, event_type, event_version, aggregate_type, aggregate_id, ordering_key, destination,
        headers, payload, idempotency_key, available_at, created_at, source_row
      )
      VALUES (
        p_row.source, p_row.source_id, v_id, v_reason, p_row.event_type, p_row.event_version, p_row.aggregate_type,
        p_row.aggregate_id, p_row.ordering_key, p_row.destination, p_row.headers, p_row.payload, p_row.idempotency_key,
        p_row.available_at, p_row.created_at, p_row.source_row
      )
      ON CONFLICT (id) DO NOTHING;
      EXIT WHEN FOUND;
    END LOOP;
  END IF;
  RETURN v_reason;
END $$;
