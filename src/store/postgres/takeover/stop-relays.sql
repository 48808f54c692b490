-- From here on there is no way back. An old function that starts reads this version and refuses to run.
UPDATE {{old}}.outbox_meta SET min_relay_version = '0.2.0';

-- A relay that is running finds nothing more to claim, and can still settle what it has in flight.
CALL takeover_replace_body('{{old}}.outbox_claim', 'RETURN');

-- The old command line must neither change the old queue nor report it as empty.
DO $$
DECLARE
  c_message CONSTANT text := 'this outbox was taken over by schema {{new}}: use release 0.2.0 or later';
  v_name text;
BEGIN
  FOREACH v_name IN ARRAY ARRAY['operate', 'choose', 'replay', 'repair', 'cleanup', 'backlog', 'doctor'] LOOP
    CALL takeover_replace_body(CAST('{{old}}.outbox_' || v_name AS regproc), format('RAISE EXCEPTION %L', c_message));
  END LOOP;
END $$;

-- Rows move here when they are copied to the new queue. The table inherits, so outbox_status still shows them.
CREATE TABLE {{old}}.outbox_takeover_copied (PRIMARY KEY (seq, event_id)) INHERITS ({{old}}.outbox_delivery);
CREATE INDEX ON {{old}}.outbox_takeover_copied (event_id);
