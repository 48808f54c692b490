-- Records what became of leased events, and removes them from their leases. Repeating a call changes nothing.
--
-- p_reports is a JSON array of {"destination", "lease", "outcomes", "pause"}. Each outcome has an "id", and:
--   "messageId"                                 if the event was delivered,
--   "charge", "errorCode", "error", "delayMs"   if it is to be retried after the delay,
--   "rejected"                                  in addition, if the destination was available and rejected this very event,
--   "charge", "errorCode", "error"              if it has failed,
--   nothing else                                if it was not sent.
-- "pause" is null, or {"failures", "pauseMs", "code", "reason"} if the destination is down. "failures" is the claim's value.
-- It also has "rejecting" if the destination responds, and rejects all that it gets.
--
-- Returns the events whose lease was lost, as a JSON array of {"destination", "id"}. Nothing is recorded for them.
CREATE FUNCTION outbox.settle_4e350fad(p_reports LONGTEXT)
RETURNS JSON
MODIFIES SQL DATA
BEGIN
  DECLARE v_reports JSON DEFAULT p_reports;
  DECLARE v_lost JSON DEFAULT JSON_ARRAY();
  DECLARE v_index INT DEFAULT 0;

  -- Take the destination locks before reading anything: the function's only snapshot begins with its first SELECT.
  CALL lock_destinations_07e291b5(JSON_EXTRACT(v_reports, '$[*].destination'));

  WHILE v_index < JSON_LENGTH(v_reports) DO
    CALL settle_report_f31c0567(JSON_EXTRACT(v_reports, CONCAT('$[', v_index, ']')), v_lost);
    SET v_index = v_index + 1;
  END WHILE;

  RETURN v_lost;
END
//
GRANT EXECUTE ON FUNCTION outbox.settle_4e350fad TO outbox_relay
