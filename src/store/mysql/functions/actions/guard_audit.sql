-- Prevents operator actions on a read-only server. Every action writes to the audit log, so an
-- error here rolls back the whole action. The trigger doesn't fire for replicated rows.
CREATE TRIGGER outbox.guard_audit BEFORE INSERT ON outbox.audit FOR EACH ROW
DO require_writer()
