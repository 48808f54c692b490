-- This step is irreversible. Old Lambda functions check this version when they start and won't run.
UPDATE {{old}}.outbox_meta SET min_relay_version = '0.2.0';

-- Running relays can't claim more events, but they can still settle their leased events.
CALL takeover_replace_body('{{old}}.outbox_claim', 'RETURN');

-- Make the old CLI fail so that it can't change the old queue or report it as empty.
DO $$
DECLARE
  c_message CONSTANT text := 'this outbox was taken over by schema {{new}}: use release 0.2.0 or later';
  v_name text;
BEGIN
  FOREACH v_name IN ARRAY ARRAY['operate', 'choose', 'replay', 'repair', 'cleanup', 'backlog', 'doctor'] LOOP
    CALL takeover_replace_body(CAST('{{old}}.outbox_' || v_name AS regproc), format('RAISE EXCEPTION %L', c_message));
  END LOOP;
END $$;

-- Rows move to this table when they're copied to the new queue. It inherits from the old queue so
-- that outbox_status still shows them.
CREATE TABLE {{old}}.outbox_takeover_copied (PRIMARY KEY (seq, event_id)) INHERITS ({{old}}.outbox_delivery);
CREATE INDEX ON {{old}}.outbox_takeover_copied (event_id);
