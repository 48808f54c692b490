-- Provides the statement that erase() runs. Unlike a procedure, a view can be replaced atomically,
-- so an upgrade can switch to a new erase_step() without changing erase().
CREATE OR REPLACE VIEW outbox.erase_call AS SELECT 'CALL erase_step(?, ?, ?, ?)' AS statement_text
