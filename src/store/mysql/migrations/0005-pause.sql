-- Lets operators pause a destination. See set_paused.sql and keep_pause.sql.

-- `outbox status` uses this index to find out who paused a destination.
ALTER TABLE outbox.audit ADD KEY audit_action (action, id), ALGORITHM=INPLACE, LOCK=NONE
