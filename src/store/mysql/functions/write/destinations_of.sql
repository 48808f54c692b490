-- Shows the destinations of each event: the one that its writer chose, or else those of the first route that matches its type,
-- or else '', the queue of unrouted events.
--
-- Keep its columns. The trigger of release 0.1.0 reads it during an upgrade, and released routines read it at any time.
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
