-- Returns the number of milliseconds until a claim might find work, including any circuit backoff.
-- The result is 0 if work is due now, or NULL if no event will become due without intervention.
--
-- Leased and rate-limited events count as due. Failed events, parked events and destinations that
-- are paused or no longer configured are ignored.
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
