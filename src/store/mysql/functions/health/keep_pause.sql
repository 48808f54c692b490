-- An operator's pause is stored as a circuit that is open until 9999-01-01, so relays of every release respect it. This trigger
-- keeps it when a late settlement or a `send` writes to the row. Only set_paused() ends it: nothing else clears error_code.
--
-- The trigger must read no table. It fires while destination locks are being taken, and a read would start the snapshot too soon.
CREATE TRIGGER outbox.keep_pause BEFORE UPDATE ON outbox.destinations FOR EACH ROW
BEGIN
  IF OLD.paused_until = '9999-01-01' AND NEW.error_code IS NOT NULL THEN
    SET NEW.paused_until = OLD.paused_until,
        NEW.failures = OLD.failures,
        NEW.error_code = OLD.error_code,
        NEW.error = OLD.error;
  END IF;
END
