-- Returns the time until a claim may find work: 0 if it may now, and NULL if no event will become due by itself. A leased event
-- counts as due, and so does one that waits for the rate. Failed and parked events do not count, nor do those of a paused
-- destination. The result allows for the circuit's backoff.
CREATE FUNCTION outbox.next_work_ms()
RETURNS BIGINT
READS SQL DATA
RETURN (
  SELECT CEIL(TIMESTAMPDIFF(
    MICROSECOND,
    UTC_TIMESTAMP(3),
    MIN(GREATEST(first_next_at(destination.name, kind.suspect), destination.paused_until, UTC_TIMESTAMP(3)))
  ) / 1000)
  FROM destinations destination
  CROSS JOIN (SELECT FALSE AS suspect UNION ALL SELECT TRUE) kind
  WHERE (destination.configured OR destination.name = '')
    AND destination_mode(destination.failures, destination.paused_until, destination.error_code) <> 'paused'
)
//
GRANT EXECUTE ON FUNCTION outbox.next_work_ms TO outbox_monitor
