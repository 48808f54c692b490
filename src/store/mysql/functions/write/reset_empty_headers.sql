-- Stores [] and JSON null as no headers, which is the form that every release can read. PHP encodes
-- an empty map as [], and Go and Python encode a missing one as null. The table's constraint rejects
-- any other value that isn't an object, and relaxing it would copy the table.
--
-- This isn't part of prepare_event because writers with idempotency keys deadlock while an upgrade
-- has two versions of that trigger. It must fire first because prepare_event doesn't lock the key of
-- an invalid event. Files are installed in name order, so this name must sort after prepare_event.
CREATE TRIGGER outbox.reset_empty_headers BEFORE INSERT ON outbox.events FOR EACH ROW PRECEDES prepare_event
IF NEW.headers NOT LIKE '{%'
  AND JSON_VALID(NEW.headers)
  AND (JSON_TYPE(NEW.headers) = 'NULL' OR (JSON_TYPE(NEW.headers) = 'ARRAY' AND JSON_LENGTH(NEW.headers) = 0))
THEN
  SET NEW.headers = NULL;
END IF
