-- Returns the state of an erasure as the JSON text {"done", "erased", "undelivered", "waiting"}, or null if it has not begun.
-- Services call it, so its parameters must never change.
CREATE OR REPLACE FUNCTION erase_progress(p_request uuid)
RETURNS text
LANGUAGE sql
SECURITY DEFINER
SET search_path FROM CURRENT
AS $$
  SELECT CAST(CAST(filter AS jsonb) - 'by' - 'next' AS text)
  FROM audit
  WHERE request = p_request
    AND action = 'erase'
$$;

GRANT EXECUTE ON FUNCTION erase_progress(uuid) TO outbox_eraser, outbox_operator;
