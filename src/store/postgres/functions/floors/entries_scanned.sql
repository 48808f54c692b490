-- Returns a counter of the entries that this session has read from the index queue_next. A scan skips an entry without counting
-- it once an earlier scan has found that no snapshot needs its row.
CREATE OR REPLACE FUNCTION entries_scanned()
RETURNS bigint
LANGUAGE sql
AS $$
  SELECT pg_stat_get_xact_tuples_returned(to_regclass('queue_next'))
$$;
