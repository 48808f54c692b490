-- Returns whether a circuit is open or half-open because the destination is responding but
-- rejecting every request. The arguments are columns from the destination's row. This is used only
-- for reporting. Relays handle it like any other outage.
CREATE FUNCTION outbox.rejects_all(p_failures INT, p_paused_until DATETIME(3), p_error_code TEXT, p_unavailable BOOLEAN)
RETURNS BOOLEAN
NO SQL
RETURN destination_mode(p_failures, p_paused_until, p_error_code) IN ('backing_off', 'probing') AND NOT p_unavailable
//
GRANT EXECUTE ON FUNCTION outbox.rejects_all TO outbox_operator
