-- Sets p_mark to a number that changes whenever an operator has rerouted events, or to NULL if none ever has.
CREATE PROCEDURE outbox.recent_reroutes(OUT p_mark BIGINT)
READS SQL DATA
BEGIN
  -- Entries can commit out of order, so the highest id alone would miss one.
  SELECT SUM(recent.id)
  INTO p_mark
  FROM (
    SELECT entry.id
    FROM audit entry FORCE INDEX (audit_action)
    WHERE entry.action = 'reroute'
    ORDER BY entry.id DESC
    LIMIT 100
  ) recent;
END
