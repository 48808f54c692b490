-- Keeps a circuit open until p_until, or makes an open one half-open at once if that is NULL. A claim of probes passes the end of
-- its lease, so that other relays wait for their outcome. An operator's pause stays.
-- Call it under the destination lock.
CREATE PROCEDURE outbox.move_backoff_end(p_destination VARCHAR(255), p_until DATETIME(3))
MODIFIES SQL DATA
UPDATE destinations destination FORCE INDEX (PRIMARY) -- A scan would wait for the locks of other destinations.
SET destination.paused_until = COALESCE(p_until, '1970-01-01')
WHERE destination.name = p_destination
