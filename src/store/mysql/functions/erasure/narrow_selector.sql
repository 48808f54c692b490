-- Returns a selector for redacting text that isn't known to be about the erased events. A short
-- value such as 77 is also part of unrelated names, such as INC-77, so the returned selector matches
-- it only where it stands alone. p_selector comes from read_selector().
CREATE FUNCTION outbox.narrow_selector(p_selector JSON)
RETURNS JSON
NO SQL
BEGIN
  DECLARE v_pattern LONGTEXT DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_selector, '$.pattern'));

  IF CHAR_LENGTH(JSON_VALUE(p_selector, '$.value')) < 6 THEN
    RETURN JSON_SET(p_selector, '$.pattern', CONCAT('(?<![0-9a-z][-_./:])', v_pattern, '(?![-_./:][0-9a-z])'));
  END IF;
  RETURN p_selector;
END
