-- Returns the number of events that a request has already changed, or null if it is not in the audit log.
-- A request whose response was lost is retried, and the two attempts can overlap. The second waits here for the first.
CREATE OR REPLACE FUNCTION done_before(p_request uuid)
RETURNS bigint
LANGUAGE plpgsql
SET search_path FROM CURRENT
AS $$
DECLARE
  -- This class of advisory locks is shared with claim().
  c_request_locks CONSTANT integer := 1869968483;
BEGIN
  PERFORM require_read_committed();
  PERFORM pg_advisory_xact_lock(c_request_locks, hashtext(CAST(p_request AS text)));

  RETURN (SELECT a.events FROM audit a WHERE a.request = p_request);
END $$;
