-- Adds the aggregate types of a batch's events and rows from adopted tables to the JSON array
-- p_types. The result has a null element for the matches without a type, and is null if it's empty.
CREATE OR REPLACE FUNCTION add_aggregate_types(p_types jsonb, p_ids uuid[], p_refused bigint[], p_held bigint[], p_sources text[])
RETURNS jsonb
LANGUAGE plpgsql
SET search_path FROM CURRENT
-- Force index scans because the statistics usually show held_rows and refused_rows as empty.
SET enable_seqscan = off
AS $$
DECLARE
  -- Every step stores and returns the list, so keep it short.
  c_max_types CONSTANT integer := 20;
BEGIN
  RETURN (
    SELECT jsonb_agg(kept.name)
    FROM (
      SELECT name
      FROM (
        SELECT jsonb_array_elements_text(p_types)
        UNION
        SELECT aggregate_type FROM events WHERE id = ANY (p_ids)
        UNION
        SELECT aggregate_type FROM refused_rows WHERE id = ANY (p_refused)
        UNION
        SELECT aggregate_type FROM held_rows WHERE source = ANY (p_sources) AND position = ANY (p_held)
      ) AS types (name)
      ORDER BY name COLLATE "C" NULLS FIRST
      LIMIT c_max_types
    ) AS kept
  );
END $$;
