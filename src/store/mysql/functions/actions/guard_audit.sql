-- Keeps operators from changing a read-only server. Every action writes to the audit log, so this undoes the whole action.
-- It does not fire for the rows that a replica receives.
CREATE TRIGGER outbox.guard_audit BEFORE INSERT ON outbox.audit FOR EACH ROW
DO require_writer()
