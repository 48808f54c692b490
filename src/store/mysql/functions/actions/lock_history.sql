-- Serializes operations such as replays, repairs and cleanup so that each one sees the previous
-- one's changes to events and receipts.
--
-- A function that needs this lock must take it before reading anything. A function has a single
-- snapshot, which starts at its first SELECT.
CREATE PROCEDURE outbox.lock_history()
MODIFIES SQL DATA
BEGIN
  -- Lock the row using a no-op UPDATE. SELECT ... FOR UPDATE would check the caller's privileges
  -- instead of the definer's.
  UPDATE meta
  SET schema_version = schema_version;
END
