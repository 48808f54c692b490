-- The old history tables no longer receive rows. Rename them so that a query fails instead of
-- returning stale results. redact_format1() finds them by these names.
ALTER TABLE {{old}}.outbox_receipt RENAME TO outbox_receipt_format1;
ALTER TABLE {{old}}.outbox_audit RENAME TO outbox_audit_format1;
