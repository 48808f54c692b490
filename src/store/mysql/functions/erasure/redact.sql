-- Replaces the selector's value in p_text with '[erased]'. If the value of a "containing" selector
-- also appears in escaped form, the whole text is replaced. p_selector comes from read_selector().
CREATE FUNCTION outbox.redact(p_text TEXT, p_selector JSON)
RETURNS MEDIUMTEXT
NO SQL
BEGIN
  DECLARE v_pattern LONGTEXT DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_selector, '$.pattern'));
  DECLARE v_containing TEXT DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_selector, '$.containing'));
  DECLARE v_is_whole BOOLEAN DEFAULT JSON_VALUE(p_selector, '$.partialMatches') <=> 'keep';
  DECLARE v_text MEDIUMTEXT DEFAULT p_text;

  IF v_pattern IS NULL OR p_text IS NULL THEN
    RETURN p_text;
  END IF;

  SET v_text = REGEXP_REPLACE(p_text, v_pattern, '[erased]', 1, 0, 'i');
  RETURN IF(v_containing IS NOT NULL AND contains_text(v_text, v_containing, v_is_whole), '[erased]', v_text);
END
