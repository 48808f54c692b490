-- Writers are blocked from here until the commit. Lock their tables last to minimize that time.
CALL takeover_lock('{{old}}.outbox_audit', '{{old}}.outbox_receipt', 'receipts', 'events', '{{old}}.outbox');
