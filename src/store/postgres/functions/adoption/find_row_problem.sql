-- Returns the reason that a row from an adopted table is invalid, or null if it's valid. Conflicts
-- with existing events aren't checked. The reason starts with a column name and never quotes a
-- value.
--
-- Catching the error from the INSERT in send_row() instead would assign a subtransaction ID to each
-- row, and more than 64 of those in one transaction slow down the whole server. The exception block
-- here doesn't write anything, so it doesn't get an ID.
CREATE OR REPLACE FUNCTION find_row_problem(p_row refused_rows)
RETURNS text
LANGUAGE plpgsql
STABLE
SET search_path FROM CURRENT
AS $$
DECLARE
  c_time_rule CONSTANT text := ' is not a time. It must be in ISO 8601 format';
  v_problem   text;
BEGIN
  v_problem := CASE
    WHEN p_row.event_type IS NULL THEN 'event_type is null. It must be 1 to 255 bytes'
    WHEN octet_length(p_row.event_type) NOT BETWEEN 1 AND 255
      THEN 'event_type has ' || octet_length(p_row.event_type) || ' bytes. It must be 1 to 255 bytes'
    WHEN octet_length(p_row.aggregate_type) > 255
      THEN 'aggregate_type has ' || octet_length(p_row.aggregate_type) || ' bytes. It must be at most 255 bytes'
    WHEN octet_length(p_row.aggregate_id) > 255
      THEN 'aggregate_id has ' || octet_length(p_row.aggregate_id) || ' bytes. It must be at most 255 bytes'
    WHEN octet_length(p_row.ordering_key) NOT BETWEEN 1 AND 255
      THEN 'ordering_key has ' || octet_length(p_row.ordering_key) || ' bytes. It must be null, or 1 to 255 bytes'
    WHEN octet_length(p_row.destination) NOT BETWEEN 1 AND 255
      THEN 'destination has ' || octet_length(p_row.destination) || ' bytes. It must be null, or 1 to 255 bytes'
    WHEN octet_length(p_row.idempotency_key) NOT BETWEEN 1 AND 255
      THEN 'idempotency_key has ' || octet_length(p_row.idempotency_key) || ' bytes. It must be null, or 1 to 255 bytes'
    WHEN p_row.event_version !~ '^-?[0-9]{1,9}$' THEN 'event_version is not an integer of at most 9 digits'
    WHEN p_row.payload IS NULL THEN 'payload is missing. It must be JSON'
  END;
  IF v_problem IS NOT NULL THEN
    RETURN v_problem;
  END IF;

  -- Before each cast, set the reason to return if that cast fails.
  BEGIN
    v_problem := 'payload is not JSON';
    IF json_typeof(CAST(p_row.payload AS json)) = 'string' THEN
      RETURN 'payload is a bare JSON string. It must be any other JSON value';
    END IF;

    v_problem := 'headers is not a JSON object';
    IF json_typeof(CAST(p_row.headers AS json)) NOT IN ('object', 'null') THEN
      RETURN v_problem;
    END IF;

    v_problem := 'available_at' || c_time_rule;
    IF NOT isfinite(CAST(p_row.available_at AS timestamptz)) THEN
      RETURN v_problem;
    END IF;

    v_problem := 'created_at' || c_time_rule;
    IF NOT isfinite(CAST(p_row.created_at AS timestamptz)) THEN
      RETURN v_problem;
    END IF;
  EXCEPTION WHEN data_exception OR statement_too_complex THEN
    RETURN v_problem;
  END;

  IF octet_length(adopted_headers(p_row.headers, p_row.source_id)) > 8192 THEN
    RETURN 'headers has more than 8192 bytes, with source-id';
  END IF;
  RETURN NULL;
END $$;
