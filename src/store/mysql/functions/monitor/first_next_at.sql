-- Returns the earliest next_at among a queue's suspects, or among its other events, whether it has come or not.
-- has_due_events.sql explains why this is a function.
CREATE FUNCTION outbox.first_next_at(p_destination VARCHAR(255), p_suspects BOOLEAN)
RETURNS DATETIME(3)
READS SQL DATA
RETURN (
  SELECT queued.next_at
  FROM queue queued FORCE INDEX (queue_next)
  WHERE queued.destination = p_destination
    AND queued.suspect = p_suspects
    -- This range starts behind the parked and failed events.
    AND queued.next_at >= '1000-01-01'
  ORDER BY queued.next_at
  LIMIT 1
)
