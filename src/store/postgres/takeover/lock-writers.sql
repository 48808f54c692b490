-- Writers wait from here until the commit. Their tables come last, to keep that short.
CALL takeover_lock('{{old}}.outbox_audit', '{{old}}.outbox_receipt', 'receipts', 'events', '{{old}}.outbox');
