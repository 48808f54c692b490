-- The format 1 manual includes SQL that reads the outbox_receipt and outbox_audit tables. Rename
-- the tables and replace them with views so that this SQL keeps working.
CALL takeover_replace(
  '{{old}}.outbox_receipt',
  'ALTER TABLE {{old}}.outbox_receipt RENAME TO outbox_receipt_format1',
  $$
    CREATE VIEW {{old}}.outbox_receipt AS
    SELECT
      id AS event_id,
      delivered_at,
      attempts,
      CAST(replays AS smallint) AS replays,
      status = 'discarded' AS discarded,
      destination COLLATE "default" AS destination,
      broker_message_id
    FROM {{old}}.outbox_status
    WHERE delivered_at IS NOT NULL
  $$
);
CALL takeover_grant_view('{{old}}.outbox_receipt_format1', '{{old}}.outbox_receipt');

CALL takeover_replace(
  '{{old}}.outbox_audit',
  'ALTER TABLE {{old}}.outbox_audit RENAME TO outbox_audit_format1',
  $$
    CREATE VIEW {{old}}.outbox_audit AS
    SELECT id, at, actor, action, reason, filter, events, to_json(event_ids) AS event_ids
    FROM audit
  $$
);
CALL takeover_grant_view('{{old}}.outbox_audit_format1', '{{old}}.outbox_audit');
