-- Returns the seq values of up to p_count queued events for a key, in order, starting at p_from.
-- The result is a JSON array, or NULL if there are no events.
--
-- A join or subquery would start at the key's first index record and read all of its dead records.
-- In a function, the arguments are constants, so MySQL seeks directly to p_from. The call costs
-- more than a join, so it's used only for queues with a floor (see renew_floor.sql).
CREATE FUNCTION outbox.events_of_key(p_destination VARCHAR(255), p_key VARCHAR(255), p_from BIGINT, p_count INT)
RETURNS JSON
READS SQL DATA
BEGIN
  DECLARE v_events JSON;

  -- For the hints and the ORDER BY, see lease_events.sql.
  SELECT JSON_ARRAYAGG(of_key.seq)
  INTO v_events
  FROM (
    SELECT /*+ NO_ICP(queued) */ queued.seq
    FROM queue queued FORCE INDEX (queue_key)
    WHERE queued.destination = p_destination
      AND queued.ordering_key = p_key
      AND queued.seq >= p_from
      AND queued.bytes >= 0 -- Always true. See the hints in lease_events.sql.
    ORDER BY queued.destination, queued.ordering_key, queued.seq
    LIMIT p_count
  ) of_key;

  RETURN v_events;
END
