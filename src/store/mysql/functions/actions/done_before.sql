-- Returns the number of events that a request has already changed, or NULL if it is not in the audit log.
-- A request whose response was lost is retried, and the two attempts can overlap. So the caller takes its locks first, and the
-- second attempt waits there for the first.
CREATE FUNCTION outbox.done_before(p_request CHAR(36))
RETURNS INT
READS SQL DATA
BEGIN
  DECLARE v_events INT;

  -- A SELECT ... INTO reads the snapshot. A subquery in RETURN would lock the gap in which the request is missing.
  SELECT MAX(entry.events)
  INTO v_events
  FROM audit entry
  WHERE entry.request = p_request;

  RETURN v_events;
END
