-- Finds the lowest seq among the keyed events that reroute() has yet to move into a destination's queue, or the largest BIGINT
-- if there is none. reroute() works in batches, so a claim leases only events below this horizon: a later one could overtake an
-- event of its ordering key that has not been moved yet. Call it under the destination lock, which keeps the routes unchanged.
CREATE PROCEDURE outbox.reroute_horizon_7c88dca5(p_destination VARCHAR(255), OUT p_horizon BIGINT)
READS SQL DATA
BEGIN
  DECLARE c_no_horizon BIGINT DEFAULT 9223372036854775807;
  DECLARE v_keyed_until DATETIME(3) DEFAULT UTC_TIMESTAMP(3) + INTERVAL 1 MINUTE; -- reroute.sql has the reason.

  WITH first_of_type AS (
    SELECT /*+ NO_ICP(q) */ q.event_type, MIN(q.seq) AS seq
    -- This index skips the events that are known to have no route. take.sql explains NO_ICP.
    FROM queue q FORCE INDEX (queue_next)
    WHERE q.destination = ''
      AND q.suspect = FALSE
      AND q.next_at <= v_keyed_until
      AND q.ordering_key IS NOT NULL
    GROUP BY q.event_type
  )
  SELECT COALESCE(MIN(f.seq), c_no_horizon)
  INTO p_horizon
  FROM first_of_type f
  -- There is usually no such event, and in this order the routes are then not read.
  STRAIGHT_JOIN routes r ON r.destination = p_destination
  WHERE r.place = (SELECT MIN(m.place) FROM routes m WHERE f.event_type LIKE m.event_type);
END
