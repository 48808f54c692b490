-- A relay says what became of events that it holds. Then it holds them no more.
-- p_reports: JSON list of {"destination", "lease", "outcomes", "pause"}. outcomes is a list of {"id"}, and with it
--   "messageId"                                   delivered
--   "delayMs", "charge", "errorCode", "error"     to be sent again after that time
--   "charge", "errorCode", "error"                failed
--   nothing                                       not sent: as if it had never been claimed
-- pause is null, or {"failures" (as the claim said), "pauseMs", "code", "reason"}: the destination is down.
-- Returns the events that the lease did not hold any more (JSON list of {"destination", "id"}). Of these nothing was recorded.
CREATE FUNCTION outbox.settle(p_reports LONGTEXT) RETURNS JSON MODIFIES SQL DATA
BEGIN
  DECLARE v_reports JSON DEFAULT p_reports;
  DECLARE v_lost JSON DEFAULT JSON_ARRAY();
  DECLARE v_nth INT DEFAULT 0;
  CALL doors(JSON_EXTRACT(v_reports, '$[*].destination'));
  WHILE v_nth < JSON_LENGTH(v_reports) DO
    CALL settle_report(JSON_EXTRACT(v_reports, CONCAT('$[', v_nth, ']')), v_lost);
    SET v_nth = v_nth + 1;
  END WHILE;
  RETURN v_lost;
END
//
GRANT EXECUTE ON FUNCTION outbox.settle TO outbox_relay
