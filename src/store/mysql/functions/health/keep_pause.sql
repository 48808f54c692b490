-- Preserves a pause if a late settlement or an operator's retry updates the destination's row. A
-- pause is stored as a circuit that's open until 9999-01-01, so relays from every release respect
-- it.
--
-- To bypass this trigger, an update must clear error_code. set_paused() does this to end a pause,
-- and replace_errors() does it temporarily to replace the reason.
--
-- This trigger must not read any tables. It fires while a routine is taking destination locks, and
-- a read would start the snapshot before the routine holds all of them.
CREATE TRIGGER outbox.keep_pause BEFORE UPDATE ON outbox.destinations FOR EACH ROW
BEGIN
  IF OLD.paused_until = '9999-01-01' AND NEW.error_code IS NOT NULL THEN
    SET NEW.paused_until = OLD.paused_until,
        NEW.failures = OLD.failures,
        NEW.error_code = OLD.error_code,
        NEW.error = OLD.error;
  END IF;
END
