-- Searches one page of consumers' failures, and redacts the messages that contain the selector's
-- value. A handler can quote the value while it handles any event. As in redact_errors.sql, messages
-- aren't redacted if the value is shorter than c_min_value_chars or the erasure is by ID.
--
-- Sets p_held to the number of messages that remain because another transaction has locked them.
--
-- p_selector comes from read_selector(). p_after is the cursor. Specify NULL for the first call,
-- and repeat until it's NULL again.
CREATE PROCEDURE outbox.redact_failures(p_selector JSON, INOUT p_after TEXT, OUT p_held INT)
MODIFIES SQL DATA
BEGIN
  DECLARE c_page_rows INT DEFAULT 5000;
  DECLARE c_min_value_chars INT DEFAULT 6;
  -- An ID can be any text, so use the highest Unicode code point as the upper bound.
  DECLARE c_highest_id CHAR(36) DEFAULT CONVERT(x'F48FBFBF' USING utf8mb4);

  DECLARE v_from CHAR(36) DEFAULT COALESCE(p_after, '');
  DECLARE v_quoting JSON;

  IF CHAR_LENGTH(JSON_VALUE(p_selector, '$.value')) >= c_min_value_chars THEN
    SELECT MIN(page_end.event_id)
    INTO p_after
    FROM (
      SELECT event_id
      FROM consumer_failures FORCE INDEX (PRIMARY)
      WHERE event_id > v_from
      ORDER BY event_id
      LIMIT c_page_rows, 1
    ) page_end;

    SELECT JSON_ARRAYAGG(JSON_ARRAY(event_id, consumer, replay_id))
    INTO v_quoting
    FROM consumer_failures FORCE INDEX (PRIMARY)
    WHERE event_id BETWEEN v_from AND COALESCE(p_after, c_highest_id)
      AND IF(message IS NULL, FALSE, redact(message, p_selector) <> message);
  END IF;

  CALL replace_failure_messages(v_quoting, '[erased]', p_held);
END
