-- Moves the end of a destination's backoff: to the end of a lease of probes, for whose outcome other relays wait, or into the
-- past if p_until is NULL. An operator's pause stays. Call it under the destination lock.
CREATE PROCEDURE outbox.move_backoff_end(p_destination VARCHAR(255), p_until DATETIME(3))
MODIFIES SQL DATA
UPDATE destinations destination FORCE INDEX (PRIMARY) -- A scan would wait for the locks of other destinations.
SET destination.paused_until = COALESCE(p_until, '1970-01-01')
WHERE destination.name = p_destination
