-- Records the outcomes of leased events and removes the events from their lease. Outcomes are
-- ignored for events that the lease no longer contains, so the relay can safely repeat the call.
--
-- p_reports is a JSON array with one report per destination and lease:
--   destination   The destination name.
--   lease         The token that was passed to claim().
--   outcomes      An array with one outcome per event.
--   pause         A request to open the circuit for a backoff period, or null.
--
-- Every outcome has an id. Its other fields determine what happens to the event:
--   Delivered   messageId
--   Retry       delayMs, charge, errorCode, error, and optionally rejected
--   Failed      charge, errorCode, error
--   Not sent    No other fields
--
-- charge specifies whether the attempt counts toward maxAttempts. rejected means that the error
-- applies to this specific event rather than to a request that it shared with other events.
--
-- A pause has these fields:
--   failures       The number of consecutive times the circuit opened, as returned by claim().
--   pauseMs        The backoff duration.
--   code, reason   The error.
--   missed         Set if the cause is consecutive failures rather than throttling.
--   rejecting      Set along with missed if the destination is responding. Used only for status.
--   misses         The relay's consecutive failure count. If present, update_circuit() decides
--                  whether to open the circuit.
--
-- Returns a JSON array with two kinds of {"destination", "id"} objects:
--   An event ID     The lease was lost, so the event's outcome wasn't recorded. These objects also
--                   have "kind": "event" because an event's ID can look like a mode.
--   'mode <name>'   The destination's mode, such as 'mode paused'. There is one per report.
CREATE FUNCTION outbox.settle(p_reports LONGTEXT)
RETURNS JSON
MODIFIES SQL DATA
BEGIN
  DECLARE v_reports JSON DEFAULT p_reports;
  DECLARE v_results JSON DEFAULT JSON_ARRAY();
  DECLARE v_index INT DEFAULT 0;

  -- Lock the destinations before reading anything. A function has a single snapshot, which starts
  -- at its first SELECT.
  CALL lock_destinations(JSON_EXTRACT(v_reports, '$[*].destination'));

  WHILE v_index < JSON_LENGTH(v_reports) DO
    CALL settle_report(JSON_EXTRACT(v_reports, CONCAT('$[', v_index, ']')), v_results);
    SET v_index = v_index + 1;
  END WHILE;

  RETURN v_results;
END
//
GRANT EXECUTE ON FUNCTION outbox.settle TO outbox_relay
