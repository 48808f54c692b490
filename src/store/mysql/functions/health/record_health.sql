-- Records what one report of settle() says about a destination, and starts a backoff if it is down.
--
-- A miss is a failed request since whose start the destination has accepted nothing. The column rejections counts the misses of
-- all relays in a row, but only those of events that were not rejected before. A retry that fails delays other retries instead.
--
-- Sets p_mode to the mode of destination_mode(), or to 'recovering' in place of 'up': the destination has accepted an event after
-- a run of misses, and an older event has yet to be tried. Its misses start no backoff meanwhile, so each such event gets one
-- try. That search ends early if it accepts an event that it has rejected before, which shows that the misses were an outage.
--
-- Call it under the destination lock. take.sql explains the hints.
CREATE PROCEDURE outbox.record_health(
  p_destination VARCHAR(255),
  p_lease_taken_at DATETIME(3),
  p_lease_until DATETIME(3),
  p_leased INT,
  p_pause JSON,
  -- These count the events that the report has removed from the lease. Retries are events that were rejected before.
  p_settled INT,
  p_delivered INT,
  p_delivered_retries INT,
  p_refused_in_line INT,
  p_refused_retries INT,
  OUT p_mode VARCHAR(20)
)
MODIFIES SQL DATA
BEGIN
  DECLARE c_never DATETIME(3) DEFAULT '1970-01-01';
  -- A destination is down after a few misses, or after many if it has just accepted an event.
  DECLARE c_few_misses INT DEFAULT 3;
  DECLARE c_many_misses INT DEFAULT 20;
  DECLARE c_just_now_seconds INT DEFAULT 10;
  -- While nothing is accepted, each failed retry delays the next by a second. The first twenty are free.
  DECLARE c_retry_credit_seconds INT DEFAULT 20;
  DECLARE c_longest_delay_seconds INT DEFAULT 10;

  DECLARE v_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  DECLARE v_backs_off BOOLEAN DEFAULT JSON_CONTAINS_PATH(p_pause, 'one', '$.code') IS TRUE;
  DECLARE v_is_asked_for BOOLEAN DEFAULT v_backs_off AND NOT JSON_CONTAINS_PATH(p_pause, 'one', '$.missed', '$.rejecting');
  DECLARE v_misses INT DEFAULT JSON_EXTRACT(p_pause, '$.misses');
  DECLARE v_is_recovering BOOLEAN DEFAULT FALSE;
  DECLARE v_holds_probes, v_must_wait, v_seems_up BOOLEAN;
  DECLARE v_failures, v_rejections INT;
  DECLARE v_paused_until, v_retries_paused_until, v_accepted_at, v_recovered_at, v_from DATETIME(3);
  -- A destination's row may be missing, if a report names one that no deployment has configured.
  DECLARE CONTINUE HANDLER FOR NOT FOUND SET p_mode = 'up';

  SELECT
    failures, rejections, paused_until, retries_paused_until, accepted_at, recovered_at,
    COALESCE(floor_next_at, '1000-01-01'),
    destination_mode(failures, paused_until, error_code)
  INTO v_failures, v_rejections, v_paused_until, v_retries_paused_until, v_accepted_at, v_recovered_at, v_from, p_mode
  FROM destinations
  WHERE name = p_destination;

  SET v_holds_probes = v_paused_until <=> p_lease_until;
  SET v_must_wait = p_mode = 'retry_after' AND NOT v_holds_probes;

  -- Step 1: a delivery shows that the destination is up. Without one, other relays stop waiting once all probes are settled.
  IF p_delivered > 0 THEN
    SET v_accepted_at = GREATEST(COALESCE(v_accepted_at, p_lease_taken_at), p_lease_taken_at),
        v_recovered_at = CASE
          WHEN v_rejections >= c_few_misses THEN v_now
          WHEN p_delivered_retries > 0 THEN c_never
          ELSE v_recovered_at
        END,
        v_rejections = 0,
        v_retries_paused_until = c_never,
        v_failures = IF(v_must_wait, v_failures, 0),
        v_paused_until = IF(v_must_wait, v_paused_until, c_never);
  ELSE
    IF p_refused_retries > 0 THEN
      SET v_retries_paused_until = LEAST(
        GREATEST(v_retries_paused_until, v_now - INTERVAL c_retry_credit_seconds SECOND) + INTERVAL p_refused_retries SECOND,
        v_now + INTERVAL c_longest_delay_seconds SECOND
      );
    END IF;

    IF v_holds_probes AND p_settled = p_leased THEN
      SET v_paused_until = c_never;
    END IF;
  END IF;

  -- Step 2: find out whether it is recovering. A backoff that it asks for is obeyed all the same.
  IF v_failures = 0 AND p_refused_in_line > 0 AND NOT v_is_asked_for THEN
    SELECT COALESCE(v_recovered_at >= (
      SELECT /*+ NO_ICP(queued) */ queued.due_at
      FROM queue queued FORCE INDEX (queue_priority)
      WHERE queued.destination = p_destination
        AND queued.suspect = FALSE
        AND queued.priority = 0
        AND queued.next_at >= v_from
      ORDER BY queued.next_at, queued.seq
      LIMIT 1
    ), FALSE)
    INTO v_is_recovering;
  END IF;

  -- Step 3: count the misses. A pause that comes with them starts only if there are enough.
  IF v_misses IS NOT NULL THEN
    SET v_backs_off = v_failures = 0 AND p_refused_in_line > 0;
    SET v_rejections = v_rejections + IF(v_backs_off, LEAST(v_misses, p_refused_in_line), 0);
    SET v_seems_up = v_accepted_at > v_now - INTERVAL c_just_now_seconds SECOND;
    SET v_backs_off = v_backs_off AND v_rejections >= IF(v_seems_up, c_many_misses, c_few_misses);
  END IF;

  UPDATE destinations destination FORCE INDEX (PRIMARY) -- A scan would wait for the locks of other destinations.
  SET destination.accepted_at = v_accepted_at,
      destination.recovered_at = v_recovered_at,
      destination.rejections = v_rejections,
      destination.retries_paused_until = v_retries_paused_until,
      destination.failures = v_failures,
      destination.paused_until = v_paused_until
  WHERE destination.name = p_destination;

  -- Step 4: back off. An outage that several relays report counts once. RetryAfter always counts, except in a repeated call.
  IF v_backs_off AND NOT v_is_recovering THEN
    UPDATE JSON_TABLE(p_pause, '$' COLUMNS (
      failures INT PATH '$.failures',
      pause_ms BIGINT PATH '$.pauseMs',
      rejecting INT EXISTS PATH '$.rejecting',
      code VARCHAR(2000) COLLATE utf8mb4_0900_bin PATH '$.code',
      reason VARCHAR(2000) COLLATE utf8mb4_0900_bin PATH '$.reason'
    )) pause
    STRAIGHT_JOIN destinations destination FORCE INDEX (PRIMARY)
      ON destination.name = p_destination
      AND (v_failures = pause.failures OR (pause.code = 'RetryAfter' AND p_settled > 0))
    SET destination.failures = v_failures + 1,
        destination.paused_until =
          GREATEST(v_now + INTERVAL pause.pause_ms * 1000 MICROSECOND, IF(v_must_wait, v_paused_until, v_now)),
        -- A backoff without misses ends with a single probe.
        destination.rejections = IF(v_is_asked_for, 0, c_few_misses),
        destination.unavailable = NOT pause.rejecting,
        destination.error_code = pause.code,
        destination.error = pause.reason;
  END IF;

  -- The trigger keep_pause may have overruled these updates.
  SELECT IF(paused_until = p_lease_until, 'probing', destination_mode(failures, paused_until, error_code))
  INTO p_mode
  FROM destinations
  WHERE name = p_destination;

  IF v_is_recovering AND p_mode = 'up' THEN
    SET p_mode = 'recovering';
  END IF;
END
