-- Converts an ISO 8601 timestamp to UTC, or returns null if the text isn't a valid timestamp. A
-- timestamp without an offset is interpreted as UTC.
CREATE FUNCTION outbox.parse_time(p_text LONGTEXT)
RETURNS DATETIME(3)
NO SQL
BEGIN
  DECLARE v_time DATETIME(3);
  DECLARE EXIT HANDLER FOR SQLSTATE '22007', SQLSTATE '22008', SQLWARNING RETURN NULL;

  IF p_text IS NULL OR OCTET_LENGTH(p_text) NOT BETWEEN 10 AND 40 OR p_text NOT LIKE '____-__-__%' THEN
    RETURN NULL;
  END IF;

  -- Apply the offset separately. Otherwise, MySQL would convert to the session's time zone.
  IF p_text LIKE '%:%+__:__' OR p_text LIKE '%:%-__:__' THEN
    SET v_time = LEFT(p_text, CHAR_LENGTH(p_text) - 6);
    RETURN CONVERT_TZ(v_time, RIGHT(p_text, 6), '+00:00');
  END IF;

  SET v_time = TRIM(TRAILING 'Z' FROM p_text);
  RETURN v_time;
END
