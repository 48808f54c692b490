-- The second trigger on an adopted table. It forwards the row that the first has mapped and left in a setting.
--
-- Only the first trigger touches the row, and it has the service's privileges. So no cast or function of the table's owner ever
-- runs with ours. Installed triggers outlive releases: the setting's JSON may gain fields, but none may change its meaning.
CREATE OR REPLACE FUNCTION forward_row()
RETURNS trigger
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path FROM CURRENT
AS $$
DECLARE
  c_setting CONSTANT text := 'outbox.adopted_row';
  v_mapped  record;
  v_row     refused_rows;
  v_ignored text;
BEGIN
  SELECT *
  INTO v_mapped
  FROM json_to_record(CAST(COALESCE(NULLIF(current_setting(c_setting, true), ''), '{}') AS json))
    AS mapped (fields refused_rows, is_moving boolean, last_value bigint);
  v_ignored := set_config(c_setting, '', true);

  v_row := v_mapped.fields;
  v_row.source := TG_ARGV[0];
  IF v_mapped.is_moving IS NULL THEN
    v_row.reason := 'payload is missing, because the trigger that maps the row did not run. Run outbox doctor';
  END IF;

  IF v_mapped.is_moving AND v_row.ordering_key IS NOT NULL THEN
    -- The row must not overtake the pending rows of its key.
    -- send_row.sql explains the loop.
    LOOP
      INSERT INTO held_rows (
        source, source_id, reason, event_type, event_version, aggregate_type, aggregate_id, ordering_key, destination, headers,
        payload, idempotency_key, available_at, created_at, source_row
      )
      VALUES (
        v_row.source, v_row.source_id, v_row.reason, v_row.event_type, v_row.event_version, v_row.aggregate_type,
        v_row.aggregate_id, v_row.ordering_key, v_row.destination, v_row.headers, v_row.payload, v_row.idempotency_key,
        v_row.available_at, v_row.created_at, v_row.source_row
      )
      ON CONFLICT (source, position) DO NOTHING;
      EXIT WHEN FOUND;
    END LOOP;
  ELSE
    v_ignored := send_row(v_row, 'new');

    -- The backfill must not take this row for a pending one.
    WHILE v_mapped.is_moving LOOP
      INSERT INTO held_rows (source, source_id, is_sent)
      VALUES (v_row.source, v_row.source_id, true)
      ON CONFLICT (source, position) DO NOTHING;
      EXIT WHEN FOUND;
    END LOOP;
  END IF;

  -- Drivers read the new row's id with lastval(), which our sequences have changed. It returns this session's latest value of
  -- the sequence that nextval() was last called on.
  IF v_mapped.last_value IS NOT NULL THEN
    v_ignored := nextval('kept_lastval');
    v_ignored := setval('kept_lastval', v_mapped.last_value);
  END IF;
  RETURN NULL;
END $$;
