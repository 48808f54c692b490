-- Stores a deployment's destinations and routes. The same transaction must call wake_unrouted() for
-- the whole queue.
--
-- p_destinations is a JSON array of {"name", "target"}. p_routes is a JSON array of {"eventType",
-- "to", "skips"}, where "eventType" is a LIKE pattern and "to" is an array of destination names. An
-- event uses the first route that matches its type.
CREATE OR REPLACE FUNCTION store_routes(p_destinations text, p_routes text)
RETURNS void
LANGUAGE plpgsql
SET search_path FROM CURRENT
AS $$
BEGIN
  PERFORM require_read_committed();

  -- Lock every destination. Otherwise, a concurrent reroute() would miss the new routes.
  PERFORM
  FROM destinations
  ORDER BY name
  FOR UPDATE;

  UPDATE destinations
  SET configured = false
  WHERE configured;

  INSERT INTO destinations (name, target)
  SELECT given.name, given.target
  FROM json_to_recordset(CAST(p_destinations AS json)) AS given (name text, target text)
  ON CONFLICT (name) DO UPDATE
  SET
    configured = true,
    target = COALESCE(excluded.target, destinations.target);

  DELETE FROM routes;

  INSERT INTO routes (place, event_type, destination, skips)
  SELECT given.place, given.route ->> 'eventType', target.name, CAST(given.route ->> 'skips' AS boolean)
  FROM json_array_elements(CAST(p_routes AS json)) WITH ORDINALITY AS given (route, place)
  CROSS JOIN json_array_elements_text(given.route -> 'to') AS target (name)
  ON CONFLICT DO NOTHING;
END $$;
