-- Lets operators pause a destination.
--
-- A pause is stored as a backoff that lasts until 9999-01-01, so relays from every release respect
-- it. This trigger preserves the pause if a late settlement or an operator's retry updates the row.
-- To bypass the trigger, an update must clear error_code. set_paused() does this to end a pause,
-- and replace_errors() does it temporarily to replace the reason.
CREATE FUNCTION keep_pause()
RETURNS trigger
LANGUAGE plpgsql
AS $$
BEGIN
  NEW.paused_until := OLD.paused_until;
  NEW.failures := OLD.failures;
  NEW.error_code := OLD.error_code;
  NEW.error := OLD.error;
  RETURN NEW;
END $$;

CREATE TRIGGER keep_pause BEFORE UPDATE ON destinations
FOR EACH ROW
WHEN (OLD.paused_until = '9999-01-01 UTC' AND NEW.error_code IS NOT NULL)
EXECUTE FUNCTION keep_pause();

-- Preserve the pause even if session_replication_role is set to replica.
ALTER TABLE destinations ENABLE ALWAYS TRIGGER keep_pause;

-- `outbox status` uses this index to find out who paused a destination.
CREATE INDEX audit_action ON audit (action, id);
