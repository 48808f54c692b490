-- Counts lost events, which are in no queue and have no receipt, at a cost that does not grow with the table.
--
-- It examines the p_rows newest events by their UUIDv7, and p_rows more from the position of a scan that runs through the table
-- from high ids to low ones. In that direction the scan always reaches the end, however fast services write.
-- next_id is where it goes on, or null to begin again. It stays at a lost event, so that one is counted until it is repaired.
CREATE OR REPLACE FUNCTION find_lost_events(p_rows integer)
RETURNS TABLE (lost bigint, start_id text, next_id text)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path FROM CURRENT
-- claim.sql explains these planner settings.
SET enable_indexscan = on
SET enable_seqscan = off
SET enable_bitmapscan = off
SET enable_sort = off
SET plan_cache_mode = force_generic_plan
SET jit = off
AS $$
DECLARE
  c_highest_id CONSTANT uuid := 'ffffffff-ffff-ffff-ffff-ffffffffffff';
  -- Nearly all random ids, such as those of adopted tables, lie above tomorrow's UUIDv7. The day allows for a service's clock.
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

  -- A STABLE function has one snapshot, so an event that is delivered or cleaned up meanwhile does not look lost.
  -- Each OFFSET 0 forces one lookup for each event.
  SELECT count(*), max(CAST(candidate.id AS text) COLLATE "C")
  INTO lost, next_id
  FROM (SELECT unnest(v_newest) UNION SELECT unnest(v_page)) AS candidate (id)
  WHERE NOT EXISTS (SELECT FROM receipts WHERE event_id = candidate.id OFFSET 0)
    AND NOT EXISTS (SELECT FROM queue WHERE event_id = candidate.id OFFSET 0);

  start_id := v_start;
  -- The subscript yields null if the page is not full, which is at the end of the table.
  next_id := COALESCE(next_id, CAST(v_page[p_rows] AS text));
  -- A monitor with a read-only session cannot move the scan.
  IF current_setting('transaction_read_only') = 'on' THEN
    next_id := start_id;
  END IF;
  RETURN NEXT;
END $$;

GRANT EXECUTE ON FUNCTION find_lost_events(integer) TO outbox_monitor, outbox_operator;
