-- Lists each event's destinations. If the writer specified one, it takes precedence. Otherwise, the
-- event uses the first route that matches its type. If no route matches, the destination is '', the
-- unrouted queue.
--
-- Don't change the existing columns. The trigger from release 0.1.0 reads this view during an
-- upgrade, and released routines can read it at any time.
CREATE OR REPLACE VIEW outbox.destinations_of AS
SELECT
  event.id AS event_id,
  COALESCE(event.destination, route.destination, '') AS destination,
  COALESCE(route.skips, FALSE) AS skips
FROM outbox.events event
LEFT JOIN outbox.routes route
  ON route.place = (
    SELECT MIN(matching.place)
    FROM outbox.routes matching
    WHERE event.event_type LIKE matching.event_type
  )
