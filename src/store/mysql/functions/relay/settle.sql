-- Records what became of leased events, and removes them from their leases. Repeating a call changes nothing.
--
-- p_reports is a JSON array of {"destination", "lease", "outcomes", "pause"}. Each outcome has an "id", and:
--   "messageId"                                 if the event was delivered,
--   "charge", "errorCode", "error", "delayMs"   if it is to be retried after the delay,
--   "rejected"                                  in addition, if this very event has failed, and not a request that it shared,
--   "charge", "errorCode", "error"              if it has failed,
--   nothing else                                if it was not sent.
-- "charge" says whether the attempt counts towards maxAttempts.
--
-- "pause" is null, or {"failures", "pauseMs", "code", "reason"} to open the circuit for a backoff. "failures" is the number of
-- openings that the claim returned. It may also have:
--   "missed"          if the cause is consecutive failures, and not throttling
--   "rejecting"       in addition, if the destination responds, which only the status reports
--   "misses"          the relay's consecutive failures, if update_circuit() is to decide whether the circuit opens
--
-- Returns the events whose lease was lost, as a JSON array of {"destination", "id", "kind": "event"}. Nothing is
-- recorded for them. "kind" is needed because an event's ID can look like a mode.
-- For each report, the array also has its destination's mode in place of an id, such as 'mode paused'.
CREATE FUNCTION outbox.settle(p_reports LONGTEXT)
RETURNS JSON
MODIFIES SQL DATA
BEGIN
  DECLARE v_reports JSON DEFAULT p_reports;
  DECLARE v_results JSON DEFAULT JSON_ARRAY();
  DECLARE v_index INT DEFAULT 0;

  -- Take the destination locks before reading anything: the function's only snapshot begins with its first SELECT.
  CALL lock_destinations(JSON_EXTRACT(v_reports, '$[*].destination'));

  WHILE v_index < JSON_LENGTH(v_reports) DO
    CALL settle_report(JSON_EXTRACT(v_reports, CONCAT('$[', v_index, ']')), v_results);
    SET v_index = v_index + 1;
  END WHILE;

  RETURN v_results;
END
//
GRANT EXECUTE ON FUNCTION outbox.settle TO outbox_relay
