-- Makes the low-water marks of p_destinations expire, unless p_relay still holds events and will therefore claim again.
-- The caller is claim(), which holds no destination lock yet, will not wait, and provides the planner settings.
CREATE OR REPLACE FUNCTION expire_floors(p_relay text, p_destinations text[])
RETURNS void
LANGUAGE plpgsql
AS $$
DECLARE
  c_unrouted CONSTANT text := '';
BEGIN
  IF NOT EXISTS (SELECT FROM destinations WHERE name = ANY (p_destinations) AND isfinite(floor_next_at)) THEN
    RETURN;
  END IF;

  PERFORM
  FROM destinations
  CROSS JOIN LATERAL (
    SELECT
    FROM leases
    WHERE leases.destination = destinations.name
      AND leases.taken_at >= destinations.floor_taken_at
      AND leases.relay = p_relay
      AND cardinality(leases.events) > 0
    LIMIT 1
  ) AS held;

  IF FOUND THEN
    RETURN;
  END IF;

  -- The claim may need any of these locks later, and all must be taken in this order.
  PERFORM
  FROM destinations
  WHERE name = ANY (p_destinations || c_unrouted)
  ORDER BY name
  FOR UPDATE;

  UPDATE destinations
  SET floors_set_at = '-infinity'
  WHERE name = ANY (p_destinations)
    AND isfinite(floor_next_at);
END $$;
