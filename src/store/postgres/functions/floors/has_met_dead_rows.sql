-- Tells whether scans have stepped over enough dead rows to need low-water marks, since entries_scanned() returned p_scanned.
CREATE OR REPLACE FUNCTION has_met_dead_rows(p_scanned bigint)
RETURNS boolean
LANGUAGE sql
AS $$
  SELECT entries_scanned() - p_scanned > 5000
$$;
