-- Returns the earliest next_at among a destination's suspected poison events or, if p_suspects is
-- false, among its other events. The result can be in the future. For why this is a function, see
-- has_due_events.sql.
CREATE FUNCTION outbox.first_next_at(p_destination VARCHAR(255), p_suspects BOOLEAN)
RETURNS DATETIME(3)
READS SQL DATA
RETURN (
  SELECT queued.next_at
  FROM queue queued FORCE INDEX (queue_next)
  WHERE queued.destination = p_destination
    AND queued.suspect = p_suspects
    -- Use a range to skip parked and failed events, where next_at is NULL.
    AND queued.next_at >= '1000-01-01'
  ORDER BY queued.next_at
  LIMIT 1
)
