-- Raises an error with p_reason as its message, or returns FALSE if p_reason is NULL. This lets a
-- SELECT statement raise a custom error.
CREATE FUNCTION outbox.refuse(p_reason TEXT)
RETURNS BOOLEAN
NO SQL
BEGIN
  -- MySQL limits error messages to 128 characters.
  DECLARE v_message VARCHAR(128) DEFAULT LEFT(p_reason, 128);

  IF v_message IS NOT NULL THEN
    SIGNAL SQLSTATE '55000' SET MESSAGE_TEXT = v_message;
  END IF;
  RETURN FALSE;
END
//
GRANT EXECUTE ON FUNCTION outbox.refuse TO outbox_relay, outbox_cleanup
