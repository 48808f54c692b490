-- Calls write_events, but fails outside a transaction. The writer library uses it for wrappers,
-- which might send a statement to a pool, or after a rollback that the library can't see.
--
-- MySQL has no function that reports an open transaction, but a savepoint only outlives its
-- statement inside one. This must be a procedure because a function has its own savepoints.
--
-- Never change this procedure's statements. That would change its installed name, which writers from
-- other releases depend on. They also recognize the error by the savepoint's name.
CREATE PROCEDURE outbox.write_events_in_transaction(p_events LONGTEXT)
MODIFIES SQL DATA
BEGIN
  SAVEPOINT outbox_requires_transaction;
  RELEASE SAVEPOINT outbox_requires_transaction;

  DO write_events(p_events);
END
//
GRANT EXECUTE ON PROCEDURE outbox.write_events_in_transaction TO outbox_writer
