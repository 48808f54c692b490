-- Does the next step of an erasure. Call it with the same arguments, outside a transaction, until erase_progress() says "done".
-- erase_step.sql describes it.
--
-- Services call this name, so its statements must not change. The view erase_call names the installed release's erase_step().
CREATE PROCEDURE outbox.erase(p_selector LONGTEXT, p_actor LONGTEXT, p_reason LONGTEXT, p_request LONGTEXT)
MODIFIES SQL DATA
BEGIN
  -- A prepared statement takes only session variables, which must not keep the value.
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
