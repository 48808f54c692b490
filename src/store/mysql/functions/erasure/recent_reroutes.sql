-- Sets p_mark to a number that changes whenever an operator reroutes events, or to NULL if the
-- audit log has no reroutes.
CREATE PROCEDURE outbox.recent_reroutes(OUT p_mark BIGINT)
READS SQL DATA
BEGIN
  -- Sum the recent IDs because entries can commit out of order. The highest ID alone could miss
  -- one.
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
