-- Returns an erasure's progress as JSON text with the fields "done", "erased", "undelivered",
-- "waiting" and optionally "aggregateTypes", or null if the erasure hasn't started.
--
-- Services call this function, so its parameters must never change.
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
