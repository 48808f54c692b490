-- Performs the next step of an erasure. Call it repeatedly with the same arguments, outside a
-- transaction, until erase_progress() reports "done". For details, see erase_step.sql.
--
-- Services call this procedure by name, so its statements must never change. It uses the erase_call
-- view to find the installed release's erase_step().
CREATE PROCEDURE outbox.erase(p_selector LONGTEXT, p_actor LONGTEXT, p_reason LONGTEXT, p_request LONGTEXT)
MODIFIES SQL DATA
BEGIN
  -- A prepared statement accepts only session variables. The selector and the reason can contain
  -- the value being erased, so clear those two variables even after an error.
  DECLARE EXIT HANDLER FOR SQLEXCEPTION
  BEGIN
    SET @outbox_selector = NULL, @outbox_reason = NULL;
    RESIGNAL;
  END;

  SELECT statement_text
  INTO @outbox_erase
  FROM erase_call;

  SET @outbox_selector = p_selector, @outbox_actor = p_actor, @outbox_reason = p_reason, @outbox_request = p_request;
  PREPARE outbox_erase FROM @outbox_erase;
  EXECUTE outbox_erase USING @outbox_selector, @outbox_actor, @outbox_reason, @outbox_request;
  DEALLOCATE PREPARE outbox_erase;
  SET @outbox_selector = NULL, @outbox_reason = NULL;
END
//
GRANT EXECUTE ON PROCEDURE outbox.erase TO outbox_eraser, outbox_operator
