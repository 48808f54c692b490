-- Returns the number of events that a request already changed, or NULL if the request isn't in the
-- audit log.
--
-- If a response is lost, the request is retried, and the two attempts can overlap. The caller must
-- take its locks first so that the second attempt waits for the first.
CREATE FUNCTION outbox.done_before(p_request CHAR(36))
RETURNS INT
READS SQL DATA
BEGIN
  DECLARE v_events INT;

  -- SELECT ... INTO reads the snapshot without locking. A subquery in RETURN would take a gap lock
  -- if the request is missing.
  SELECT MAX(entry.events)
  INTO v_events
  FROM audit entry
  WHERE entry.request = p_request;

  RETURN v_events;
END
