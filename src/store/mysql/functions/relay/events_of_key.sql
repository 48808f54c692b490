-- Returns the seq of a key's first p_count queued events from p_from on, as a JSON array, or NULL if there is none.
--
-- A join or a subquery would start at the key's first index record, and read all its dead ones. In a function the arguments are
-- constants, so MySQL seeks to p_from. The call costs more than a join, so only a queue with a low-water mark uses it.
CREATE FUNCTION outbox.events_of_key(p_destination VARCHAR(255), p_key VARCHAR(255), p_from BIGINT, p_count INT)
RETURNS JSON
READS SQL DATA
BEGIN
  DECLARE v_events JSON;

  -- lease_events.sql explains the hints and the ORDER BY.
  SELECT JSON_ARRAYAGG(of_key.seq)
  INTO v_events
  FROM (
    SELECT /*+ NO_ICP(queued) */ queued.seq
    FROM queue queued FORCE INDEX (queue_key)
    WHERE queued.destination = p_destination
      AND queued.ordering_key = p_key
      AND queued.seq >= p_from
      AND queued.bytes >= 0 -- lease_events.sql explains this condition.
    ORDER BY queued.destination, queued.ordering_key, queued.seq
    LIMIT p_count
  ) of_key;

  RETURN v_events;
END
