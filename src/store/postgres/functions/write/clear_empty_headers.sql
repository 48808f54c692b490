-- Stores [] and JSON null as no headers, which is the form that every release can read. PHP encodes
-- an empty map as [], and Go and Python encode a missing one as null. The table's constraint rejects
-- any other value that isn't an object.
CREATE OR REPLACE FUNCTION clear_empty_headers()
RETURNS trigger
LANGUAGE plpgsql
AS $$
DECLARE
  v_type text := json_typeof(CAST(NEW.headers AS json));
BEGIN
  IF v_type = 'null' THEN
    NEW.headers := NULL;
  ELSIF v_type = 'array' THEN
    IF json_array_length(CAST(NEW.headers AS json)) = 0 THEN
      NEW.headers := NULL;
    END IF;
  END IF;

  RETURN NEW;
END $$;
