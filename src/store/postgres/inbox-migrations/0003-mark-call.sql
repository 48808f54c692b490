-- Stores the ID of the call that wrote the transaction's latest inbox record, and returns that ID.
-- The setting lasts until the transaction ends, which lets a retried call recognize its own record.
--
-- RDS Proxy pins a session that calls set_config() directly, but it doesn't inspect function
-- bodies.
CREATE OR REPLACE FUNCTION inbox_mark_call(p_call_id text)
RETURNS text
LANGUAGE sql
AS $$
  SELECT pg_catalog.set_config('outbox.recorded_by', p_call_id, true)
$$;
