-- Stores a deployment's destinations and routes, and unparks the unrouted events. For the
-- parameters, see store_routes.sql.
--
-- This function reads the whole queue. For a large queue, configure.ts calls store_routes() and
-- wake_unrouted() directly, using one wake_unrouted() call per page.
CREATE OR REPLACE FUNCTION configure(p_destinations text, p_routes text)
RETURNS void
LANGUAGE plpgsql
SET search_path FROM CURRENT
AS $$
BEGIN
  PERFORM store_routes(p_destinations, p_routes);
  PERFORM wake_unrouted(NULL, NULL);
END $$;
