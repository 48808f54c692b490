-- Returns the number of events that a request already changed, or null if the request isn't in the
-- audit log.
--
-- If a response is lost, the request is retried, and the two attempts can overlap. This function
-- makes the second attempt wait for the first.
CREATE OR REPLACE FUNCTION done_before(p_request uuid)
RETURNS bigint
LANGUAGE plpgsql
SET search_path FROM CURRENT
AS $$
DECLARE
  -- The advisory lock class, which is shared with claim().
  c_request_locks CONSTANT integer := 1869968483;
BEGIN
  PERFORM require_read_committed();
  PERFORM pg_advisory_xact_lock(c_request_locks, hashtext(CAST(p_request AS text)));

  RETURN (SELECT a.events FROM audit a WHERE a.request = p_request);
END $$;
