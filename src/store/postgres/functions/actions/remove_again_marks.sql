-- Removes the mark from events that the calling transaction has just queued for a replay. No relay
-- can see these rows yet, so the caller doesn't need the destination lock.
CREATE OR REPLACE FUNCTION remove_again_marks(p_destination text, p_ids uuid[], p_replay_id uuid)
RETURNS void
LANGUAGE sql
SET search_path FROM CURRENT
-- The statistics don't include the new rows, so force primary key lookups. For details, see
-- claim.sql.
SET enable_indexscan = on
SET enable_seqscan = off
SET jit = off
AS $$
  UPDATE queue
  SET again = false
  WHERE event_id = ANY (p_ids)
    AND (destination = p_destination AND replay_id = p_replay_id) IS TRUE
$$;
