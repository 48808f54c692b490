-- Keeps outbox_inbox and inbox in sync so that an event recorded in one table causes a conflict in
-- the other. Rows with a replay ID aren't copied to the old table.
--
-- New consumers insert into inbox directly, and a BEFORE trigger makes old consumers insert there
-- first too. If two consumers race for the same event, one waits for the other's inbox row, so they
-- can't deadlock.
CALL takeover_lock('{{old}}.outbox_inbox', 'inbox');

CREATE OR REPLACE FUNCTION {{old}}.outbox_inbox_mirror()
RETURNS trigger
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path FROM CURRENT AS $$
BEGIN
  IF current_setting('outbox.mirroring', true) = 'on' THEN
    RETURN NEW;
  END IF;
  PERFORM set_config('outbox.mirroring', 'on', true);

  CASE TG_OP || ' ' || TG_TABLE_NAME
    WHEN 'INSERT outbox_inbox' THEN
      INSERT INTO inbox (event_id, handled_at) VALUES (NEW.event_id, NEW.handled_at) ON CONFLICT DO NOTHING;
      IF NOT FOUND THEN
        -- The event is already in inbox, so make sure that the old table has it too. The INSERT
        -- that fired this trigger then gets a real conflict. Skipping its row instead would hide
        -- the duplicate from an INSERT without ON CONFLICT.
        INSERT INTO {{old}}.outbox_inbox (event_id) VALUES (NEW.event_id) ON CONFLICT DO NOTHING;
      END IF;
    WHEN 'INSERT inbox' THEN
      INSERT INTO {{old}}.outbox_inbox (event_id, handled_at)
      SELECT NEW.event_id, NEW.handled_at
      WHERE NEW.replay_id = ''
      ON CONFLICT DO NOTHING;
    WHEN 'DELETE outbox_inbox' THEN
      DELETE FROM inbox WHERE event_id = OLD.event_id AND replay_id = '';
    WHEN 'DELETE inbox' THEN
      DELETE FROM {{old}}.outbox_inbox WHERE event_id = OLD.event_id AND OLD.replay_id = '';
    WHEN 'TRUNCATE outbox_inbox' THEN
      DELETE FROM inbox WHERE replay_id = '';
    WHEN 'TRUNCATE inbox' THEN
      DELETE FROM {{old}}.outbox_inbox;
  END CASE;

  PERFORM set_config('outbox.mirroring', '', true);
  RETURN NEW;
END $$;
REVOKE ALL ON FUNCTION {{old}}.outbox_inbox_mirror FROM PUBLIC;

CREATE TRIGGER outbox_inbox_mirror
BEFORE INSERT ON {{old}}.outbox_inbox
FOR EACH ROW EXECUTE FUNCTION {{old}}.outbox_inbox_mirror();

CREATE TRIGGER outbox_inbox_mirror_delete
AFTER DELETE ON {{old}}.outbox_inbox
FOR EACH ROW EXECUTE FUNCTION {{old}}.outbox_inbox_mirror();

CREATE TRIGGER outbox_inbox_mirror_truncate
AFTER TRUNCATE ON {{old}}.outbox_inbox
EXECUTE FUNCTION {{old}}.outbox_inbox_mirror();

-- The WHEN conditions are always true. They make the triggers depend on the old table so that DROP
-- TABLE ... CASCADE also removes them.
CREATE TRIGGER outbox_inbox_mirror
AFTER INSERT OR DELETE ON inbox
FOR EACH ROW
WHEN (CAST('{{old}}.outbox_inbox' AS regclass) IS NOT NULL)
EXECUTE FUNCTION {{old}}.outbox_inbox_mirror();

CREATE TRIGGER outbox_inbox_mirror_truncate
AFTER TRUNCATE ON inbox
FOR EACH STATEMENT
WHEN (CAST('{{old}}.outbox_inbox' AS regclass) IS NOT NULL)
EXECUTE FUNCTION {{old}}.outbox_inbox_mirror();

CALL takeover_copy_grants('{{old}}.outbox_inbox', 'inbox');
