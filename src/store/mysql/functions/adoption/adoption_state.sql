-- Tells a trigger on an adopted table what to do: 'moving', 'forwarding', or nothing if its revision is not the current one.
--
-- MySQL cannot replace a trigger in one statement, so `outbox adopt` creates the new one and then switches this row. The shared
-- lock reads the latest state whatever the snapshot, and makes the switch wait for the transactions that saw the earlier one.
CREATE FUNCTION outbox.adoption_state(p_source VARCHAR(255), p_revision VARCHAR(64))
RETURNS VARCHAR(20)
READS SQL DATA
BEGIN
  DECLARE v_state VARCHAR(20);
  DECLARE table_newer_than_snapshot CONDITION FOR 1412;
  -- A missing row or a transaction from before the migration must neither lose the event nor fail.
  DECLARE EXIT HANDLER FOR NOT FOUND, table_newer_than_snapshot RETURN 'forwarding';

  SELECT IF(revision = p_revision AND state <> 'undone', state, NULL)
  INTO v_state
  FROM adoptions
  WHERE source = p_source
  FOR SHARE;

  RETURN v_state;
END
