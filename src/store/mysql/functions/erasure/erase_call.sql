-- The statement that erase() runs. Unlike a procedure, a view can be replaced in one step.
CREATE OR REPLACE VIEW outbox.erase_call AS SELECT 'CALL erase_step(?, ?, ?, ?)' AS statement_text
