-- Pauses or resumes a destination and records the action in the audit log. Returns false if the
-- destination doesn't exist or is already in that state, unless this pause replaces a pause for a
-- rename. Repeating a recorded p_request returns true and has no effect. The keep_pause trigger
-- protects the pause from other updates.
CREATE FUNCTION outbox.set_paused(
  p_destination VARCHAR(255),
  p_paused BOOLEAN,
  p_actor VARCHAR(255),
  p_reason LONGTEXT,
  p_request CHAR(36)
)
RETURNS BOOLEAN
MODIFIES SQL DATA
BEGIN
  DECLARE c_until_resumed DATETIME(3) DEFAULT '9999-01-01';
  DECLARE c_renaming VARCHAR(100) DEFAULT 'The destination has been renamed, and its backlog is being moved.%';
  DECLARE v_is_repeat BOOLEAN;
  CALL lock_destinations(JSON_ARRAY(p_destination));

  SELECT COUNT(*) > 0
  INTO v_is_repeat
  FROM audit a
  WHERE a.request = p_request;
  IF v_is_repeat THEN
    RETURN TRUE;
  END IF;

  -- If the destination is paused for a rename, replace that pause so that the migration doesn't
  -- resume a destination that an operator paused. Other transactions never see it unpaused.
  UPDATE destinations d
  SET d.paused_until = '1970-01-01', d.error_code = NULL
  WHERE d.name = p_destination
    AND p_paused
    AND d.error LIKE c_renaming
    AND p_reason NOT LIKE c_renaming;

  UPDATE destinations d
  SET d.paused_until = IF(p_paused, c_until_resumed, '1970-01-01'),
      d.failures = IF(p_paused, 1, 0),
      d.error_code = IF(p_paused, 'PausedByOperator', NULL),
      d.error = IF(p_paused, LEFT(p_reason, 2000), NULL)
  WHERE d.name = p_destination
    AND d.name <> ''
    AND (d.paused_until = c_until_resumed) <> p_paused;
  IF ROW_COUNT() = 0 THEN
    RETURN FALSE;
  END IF;

  INSERT INTO audit (actor, action, reason, filter, request, events)
  VALUES (p_actor, IF(p_paused, 'pause', 'resume'), p_reason, JSON_OBJECT('destination', p_destination), p_request, 0);
  RETURN TRUE;
END
//
GRANT EXECUTE ON FUNCTION outbox.set_paused TO outbox_operator
