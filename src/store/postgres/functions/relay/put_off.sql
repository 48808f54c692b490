-- Returns the delay of a suspect after p_crashes relays in a row crashed while they held it. After one or two crashes there is
-- none, because most such events are innocent. After three it is a minute, and then twice as long each time, up to an hour.
CREATE OR REPLACE FUNCTION put_off(p_crashes integer)
RETURNS interval
LANGUAGE sql
IMMUTABLE
AS $$
  SELECT CASE
    WHEN p_crashes < 3 THEN interval '0'
    ELSE least(60, power(2, least(p_crashes, 10) - 3)) * interval '1 minute'
  END
$$;
