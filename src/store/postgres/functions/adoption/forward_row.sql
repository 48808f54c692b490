-- The last outbox trigger on an adopted table. It forwards the row that an earlier trigger mapped
-- and stored in a setting.
--
-- Only the earlier triggers access the original row, and they run with the service's privileges.
-- This ensures that the table owner's casts and functions never run with the outbox owner's
-- privileges.
--
-- Installed triggers outlive releases. You can add fields to the setting's JSON, but don't change
-- the meaning of existing fields.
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
    -- Hold the row during a backfill so that it cannot overtake pending rows with the same key. For
    -- an explanation of the loop, see send_row.sql.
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

    -- Record the row as sent so that the backfill does not treat it as pending.
    WHILE v_mapped.is_moving LOOP
      INSERT INTO held_rows (source, source_id, is_sent)
      VALUES (v_row.source, v_row.source_id, true)
      ON CONFLICT (source, position) DO NOTHING;
      EXIT WHEN FOUND;
    END LOOP;
  END IF;

  -- Restore lastval() because drivers use it to read the ID of the new row, and the outbox
  -- sequences changed it. lastval() returns the latest value in this session for the sequence most
  -- recently passed to nextval(), so both nextval() and setval() are required.
  IF v_mapped.last_value IS NOT NULL THEN
    v_ignored := nextval('kept_lastval');
    v_ignored := setval('kept_lastval', v_mapped.last_value);
  END IF;
  RETURN NULL;
END $$;
