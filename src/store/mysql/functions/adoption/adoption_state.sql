-- Returns the state that a trigger on an adopted table should act on: 'moving' during the backfill
-- and 'forwarding' afterward. Returns null if the trigger's revision isn't current or the adoption
-- was undone.
--
-- MySQL can't replace a trigger atomically, so `outbox adopt` creates the new trigger and then
-- updates the adoptions row to activate it. FOR SHARE reads the latest state regardless of the
-- snapshot. It also makes that update wait for transactions that saw the previous state.
CREATE FUNCTION outbox.adoption_state(p_source VARCHAR(255), p_revision VARCHAR(64))
RETURNS VARCHAR(20)
READS SQL DATA
BEGIN
  DECLARE v_state VARCHAR(20);
  DECLARE table_newer_than_snapshot CONDITION FOR 1412;
  -- If the adoptions row is missing or the snapshot is older than its table, forward the event
  -- instead of losing it or failing the service's INSERT.
  DECLARE EXIT HANDLER FOR NOT FOUND, table_newer_than_snapshot RETURN 'forwarding';

  SELECT IF(revision = p_revision AND state <> 'undone', state, NULL)
  INTO v_state
  FROM adoptions
  WHERE source = p_source
  FOR SHARE;

  RETURN v_state;
END
