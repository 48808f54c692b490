-- Raises p_reason as an error, or returns FALSE if it is NULL. A SELECT has no other way to raise an error of its own.
CREATE FUNCTION outbox.refuse(p_reason TEXT)
RETURNS BOOLEAN
NO SQL
BEGIN
  -- MySQL allows no longer message.
  DECLARE v_message VARCHAR(128) DEFAULT LEFT(p_reason, 128);

  IF v_message IS NOT NULL THEN
    SIGNAL SQLSTATE '55000' SET MESSAGE_TEXT = v_message;
  END IF;
  RETURN FALSE;
END
//
GRANT EXECUTE ON FUNCTION outbox.refuse TO outbox_relay, outbox_cleanup
