-- Sets p_horizon to the lowest seq among the keyed events that reroute() still has to move to
-- p_destination, or to the largest BIGINT if there are none. A claim leases only events below this
-- horizon. reroute() works in batches, so without this limit, a later event could overtake one with
-- the same ordering key that hasn't been moved yet.
--
-- If the number of events waiting for reroute() reaches c_too_many_events, reading them in every
-- claim would take too long. The horizon is then 0, so all destinations wait until fewer remain.
--
-- The caller must hold the destination lock, which prevents the routes from changing.
CREATE PROCEDURE outbox.reroute_horizon(p_destination VARCHAR(255), OUT p_horizon BIGINT)
READS SQL DATA
BEGIN
  DECLARE c_no_horizon BIGINT DEFAULT 9223372036854775807;
  DECLARE c_too_many_events INT DEFAULT 1000000;

  DECLARE v_events BIGINT;
  -- For the extra minute, see reroute.sql.
  DECLARE v_keyed_until DATETIME(3) DEFAULT UTC_TIMESTAMP(3) + INTERVAL 1 MINUTE;

  SELECT COUNT(*)
  INTO v_events
  FROM (
    SELECT /*+ NO_ICP(q) */ 1
    -- This index skips parked events, which are known to have no route. For NO_ICP, see
    -- lease_events.sql.
    FROM queue q FORCE INDEX (queue_next)
    WHERE q.destination = ''
      AND q.suspect = FALSE
      AND q.next_at <= v_keyed_until
      AND q.bytes >= 0 -- Always true. See the hints in lease_events.sql.
    LIMIT c_too_many_events
  ) counted;

  IF v_events = 0 THEN
    SET p_horizon = c_no_horizon;
  ELSEIF v_events = c_too_many_events THEN
    SET p_horizon = 0;
  ELSE
    WITH first_of_type AS (
      SELECT /*+ NO_ICP(q) */ q.event_type, MIN(q.seq) AS seq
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
    STRAIGHT_JOIN routes r ON r.destination = p_destination
    WHERE r.place = (SELECT MIN(m.place) FROM routes m WHERE f.event_type LIKE m.event_type);
  END IF;
END
