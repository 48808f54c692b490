-- Remembers, until the transaction ends, which call wrote its latest record. Returns the call's id.
-- RDS Proxy pins a session that calls set_config itself, but it does not look inside a function.
CREATE OR REPLACE FUNCTION inbox_mark_call(p_call_id text)
RETURNS text
LANGUAGE sql
AS $$
  SELECT pg_catalog.set_config('outbox.recorded_by', p_call_id, true)
$$;
