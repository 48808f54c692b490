-- Returns the delay of a suspect after p_crashes relays in a row crashed while they held it: 5 seconds, then a minute, then
-- twice as long each time, up to an hour. Other events are delivered before it can crash the next relay.
CREATE OR REPLACE FUNCTION put_off(p_crashes integer)
RETURNS interval
LANGUAGE sql
IMMUTABLE
AS $$
  SELECT CASE
    WHEN p_crashes < 2 THEN interval '5 seconds'
    ELSE least(60, power(2, least(p_crashes, 10) - 2)) * interval '1 minute'
  END
$$;
