-- Counts lost events, which aren't in any queue and have no receipt.
--
-- To keep the cost independent of the table's size, each call examines the newest p_rows events by
-- UUIDv7, plus the next p_rows events in an ongoing scan of the table. The scan goes from high IDs
-- to low IDs, so it finishes regardless of how fast services write.
--
-- next_id is where the scan continues, or null to start over. The scan stops at a lost event so
-- that the event is counted until it's repaired.
CREATE OR REPLACE FUNCTION find_lost_events(p_rows integer)
RETURNS TABLE (lost bigint, start_id text, next_id text)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path FROM CURRENT
-- For an explanation of these planner settings, see claim.sql.
SET enable_indexscan = on
SET enable_seqscan = off
SET enable_bitmapscan = off
SET enable_sort = off
SET plan_cache_mode = force_generic_plan
SET jit = off
AS $$
DECLARE
  c_highest_id CONSTANT uuid := 'ffffffff-ffff-ffff-ffff-ffffffffffff';
  -- Search for the newest events below the UUIDv7 for tomorrow. This excludes nearly all random
  -- IDs, such as IDs from adopted tables. The extra day allows for clock skew in services.
  c_tomorrow   CONSTANT bigint := extract(epoch FROM now() + interval '1 day') * 1000;
  c_newest_id  CONSTANT uuid := rpad(lpad(to_hex(c_tomorrow), 12, '0'), 32, 'f');
  v_start      uuid := (SELECT scan.start_id FROM event_scan AS scan);
  v_newest     uuid[];
  v_page       uuid[];
BEGIN
  v_newest := ARRAY(
    SELECT id
    FROM events
    WHERE id <= c_newest_id
    ORDER BY id DESC
    LIMIT p_rows
  );

  v_page := ARRAY(
    SELECT id
    FROM events
    WHERE id <= COALESCE(v_start, c_highest_id)
    ORDER BY id DESC
    LIMIT p_rows
  );

  -- A STABLE function uses one snapshot, so an event that is concurrently delivered or cleaned up
  -- does not appear lost. Each OFFSET 0 forces one lookup per event.
  SELECT count(*), max(CAST(candidate.id AS text) COLLATE "C")
  INTO lost, next_id
  FROM (SELECT unnest(v_newest) UNION SELECT unnest(v_page)) AS candidate (id)
  WHERE NOT EXISTS (SELECT FROM receipts WHERE event_id = candidate.id OFFSET 0)
    AND NOT EXISTS (SELECT FROM queue WHERE event_id = candidate.id OFFSET 0);

  start_id := v_start;
  -- At the end of the table, the page is not full, so the subscript returns null.
  next_id := COALESCE(next_id, CAST(v_page[p_rows] AS text));
  -- In a read-only session, keep the current position because the monitor cannot store a new one.
  IF current_setting('transaction_read_only') = 'on' THEN
    next_id := start_id;
  END IF;
  RETURN NEXT;
END $$;

GRANT EXECUTE ON FUNCTION find_lost_events(integer) TO outbox_monitor, outbox_operator;
