-- Stores the destinations and routes of a deployment, and wakes the unrouted events. store_routes.sql describes the parameters.
--
-- It reads the whole queue. For a large one, configure.ts calls the two functions itself, with a statement for each page.
CREATE OR REPLACE FUNCTION configure(p_destinations text, p_routes text)
RETURNS void
LANGUAGE plpgsql
SET search_path FROM CURRENT
AS $$
BEGIN
  PERFORM store_routes(p_destinations, p_routes);
  PERFORM wake_unrouted(NULL, NULL);
END $$;
