-- Lists the outbox's routines and triggers for `outbox doctor`. This is a function because
-- information_schema hides the objects that an operator isn't allowed to run or change.
CREATE FUNCTION outbox.list_routines()
RETURNS JSON
READS SQL DATA
BEGIN
  DECLARE v_routines, v_triggers JSON;

  SELECT JSON_ARRAYAGG(CONCAT('routine ', r.routine_name))
  INTO v_routines
  FROM information_schema.routines r
  WHERE r.routine_schema = DATABASE();

  SELECT JSON_ARRAYAGG(CONCAT('trigger ', t.trigger_name))
  INTO v_triggers
  FROM information_schema.triggers t
  WHERE t.trigger_schema = DATABASE();

  RETURN JSON_MERGE_PRESERVE(COALESCE(v_routines, JSON_ARRAY()), COALESCE(v_triggers, JSON_ARRAY()));
END
//
GRANT EXECUTE ON FUNCTION outbox.list_routines TO outbox_operator
