-- Returns an erasure's progress as JSON text with the fields "done", "erased", "undelivered",
-- "waiting" and optionally "aggregateTypes", or NULL if the erasure hasn't started.
--
-- Services call this function by name, so its statements must never change.
CREATE FUNCTION outbox.erase_progress(p_request LONGTEXT)
RETURNS LONGTEXT
READS SQL DATA
BEGIN
  DECLARE v_request CHAR(36) DEFAULT LOWER(LEFT(p_request, 36));
  DECLARE v_progress LONGTEXT;

  SELECT MAX(CAST(JSON_REMOVE(entry.filter, '$.by', '$.next') AS CHAR))
  INTO v_progress
  FROM audit entry
  WHERE entry.request = v_request
    AND entry.action = 'erase';

  RETURN v_progress;
END
//
GRANT EXECUTE ON FUNCTION outbox.erase_progress TO outbox_eraser, outbox_operator
