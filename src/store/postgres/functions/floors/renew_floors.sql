-- Sets a queue's low-water marks if it has many dead rows, and removes them otherwise. Scans start at these marks, so that they
-- need not step over the rows that an old snapshot keeps. Columns and tables call a low-water mark a floor.
--
-- Scans of the queue start at floor_next_at. An event can appear below it, for example after a long transaction. The next renewal
-- finds that event, because it scans from the very beginning. Order is safe meanwhile: the search for heads ignores this mark.
--
-- Scans of the leases start at floor_taken_at. No lease is ever below it, because leases are made under the destination lock.
--
-- The caller is claim(), which holds that lock and provides the planner settings.
CREATE OR REPLACE FUNCTION renew_floors(p_destination text)
RETURNS void
LANGUAGE plpgsql
AS $$
DECLARE
  -- A transaction that commits this soon after it has written an event is not delayed.
  c_commit_margin CONSTANT interval := '1 second';
  -- This bounds the time for which the destination is locked.
  c_max_deletes   CONSTANT integer := 10000;
  c_first_version CONSTANT integer := 15;
  v_started_at    timestamptz := clock_timestamp();
  v_scanned       bigint := entries_scanned();
  v_first_due_at  timestamptz := first_due_at(p_destination, '-infinity');
  v_first_lease   timestamptz;
BEGIN
  -- Until an upgrade has raised the version, functions that know nothing of these marks may still move events.
  IF has_met_dead_rows(v_scanned) AND (SELECT schema_version FROM meta) >= c_first_version THEN
    SELECT taken_at
    INTO v_first_lease
    FROM leases
    WHERE destination = p_destination
    ORDER BY taken_at
    LIMIT 1;

    UPDATE destinations
    SET
      floor_next_at = least(v_first_due_at, v_started_at - c_commit_margin),
      floor_taken_at = least(v_first_lease, v_started_at),
      -- The marks' lifetime begins after the scans, so that slow renewals cannot follow each other without a break.
      floors_set_at = clock_timestamp()
    WHERE name = p_destination;

    RETURN;
  END IF;

  DELETE FROM key_floors
  WHERE ctid = ANY (ARRAY(
    SELECT ctid
    FROM key_floors
    WHERE destination = p_destination
    LIMIT c_max_deletes
    -- reroute() may be deleting some, and its claim will then wait for our destination lock.
    FOR UPDATE SKIP LOCKED
  ));

  UPDATE destinations
  SET
    floor_next_at = '-infinity',
    floor_taken_at = '-infinity',
    -- Renewals go on until the last row of key_floors is gone.
    floors_set_at = CASE WHEN FOUND THEN clock_timestamp() END
  WHERE name = p_destination
    AND floors_set_at IS NOT NULL;
END $$;
