-- Tells whether a circuit is open or half-open because the destination responds, but rejects every request. The arguments are
-- columns of its row. This only describes the outage. Relays treat it like any other.
CREATE FUNCTION outbox.rejects_all(p_failures INT, p_paused_until DATETIME(3), p_error_code TEXT, p_unavailable BOOLEAN)
RETURNS BOOLEAN
NO SQL
RETURN destination_mode(p_failures, p_paused_until, p_error_code) IN ('backing_off', 'probing') AND NOT p_unavailable
//
GRANT EXECUTE ON FUNCTION outbox.rejects_all TO outbox_operator
