-- Makes replays, repairs and cleanup take turns, so that each sees what the one before it did to events and receipts.
-- A function must call this before it reads anything, because its only snapshot begins with its first SELECT.
CREATE PROCEDURE outbox.lock_history()
MODIFIES SQL DATA
BEGIN
  -- This UPDATE only locks the row. SELECT ... FOR UPDATE would ask for the privileges of the caller instead of the owner.
  UPDATE meta
  SET schema_version = schema_version;
END
