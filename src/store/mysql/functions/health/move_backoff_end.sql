-- Keeps a circuit open until p_until. If p_until is NULL, an open circuit becomes half-open
-- immediately. A claim that takes probes passes its lease's expiration time so that other relays
-- wait for the outcome. The keep_pause trigger prevents this procedure from changing an operator's
-- pause.
--
-- The caller must hold the destination lock.
CREATE PROCEDURE outbox.move_backoff_end(p_destination VARCHAR(255), p_until DATETIME(3))
MODIFIES SQL DATA
-- A scan would wait for other destinations' locks.
UPDATE destinations destination FORCE INDEX (PRIMARY)
SET destination.paused_until = COALESCE(p_until, '1970-01-01')
WHERE destination.name = p_destination
