-- Validates an erasure's selector. Error messages never include its value. The selector must be a
-- JSON object with exactly one of these fields:
--   ids           1 to 100 event IDs.
--   aggregateId   An aggregate ID. To narrow the match, you can add aggregateType.
--   orderingKey   An ordering key.
--   containing    Text to find in the payload, the headers or another column. To decide about text
--                 inside a longer word or address, add partialMatches with "erase" or "keep".
--
-- Returns the selector with these additional fields:
--   by        The name of the specified field.
--   value     That field's value. Omitted for ids.
--   pattern   A regular expression that finds the value in text.
CREATE FUNCTION outbox.read_selector(p_selector LONGTEXT)
RETURNS JSON
NO SQL
BEGIN
  DECLARE c_min_text_chars INT DEFAULT 6;
  DECLARE c_text JSON DEFAULT JSON_OBJECT('type', 'string', 'minLength', 1, 'maxLength', 255);
  DECLARE c_ids JSON DEFAULT JSON_OBJECT(
    'type', 'array', 'minItems', 1, 'maxItems', 100, 'items', JSON_OBJECT('type', 'string', 'minLength', 1, 'maxLength', 36)
  );

  DECLARE v_selector JSON DEFAULT IF(JSON_VALID(p_selector), p_selector, '{}');
  DECLARE v_has_type BOOLEAN DEFAULT JSON_CONTAINS_PATH(v_selector, 'all', '$.aggregateId', '$.aggregateType');
  DECLARE v_has_choice BOOLEAN DEFAULT JSON_CONTAINS_PATH(v_selector, 'all', '$.containing', '$.partialMatches');
  DECLARE v_choice LONGTEXT DEFAULT JSON_UNQUOTE(JSON_EXTRACT(v_selector, '$.partialMatches'));
  DECLARE v_fields JSON DEFAULT JSON_KEYS(CASE
    WHEN v_has_type THEN JSON_REMOVE(v_selector, '$.aggregateType')
    WHEN v_has_choice THEN JSON_REMOVE(v_selector, '$.partialMatches')
    ELSE v_selector
  END);
  DECLARE v_by, v_value, v_pattern LONGTEXT;
  DECLARE v_problem VARCHAR(128);

  SET v_by = JSON_UNQUOTE(JSON_EXTRACT(v_fields, '$[0]'));
  IF (JSON_LENGTH(v_fields) = 1 AND v_by IN ('ids', 'aggregateId', 'orderingKey', 'containing')) IS NOT TRUE THEN
    SET v_problem = 'the selector must be a JSON object with exactly one of ids, aggregateId, orderingKey and containing';
  ELSEIF v_by = 'ids' THEN
    IF NOT JSON_SCHEMA_VALID(c_ids, JSON_EXTRACT(v_selector, '$.ids')) THEN
      SET v_problem = 'ids must be an array of 1 to 100 strings of up to 36 characters';
    END IF;
  ELSEIF v_choice NOT IN ('erase', 'keep') THEN
    SET v_problem = 'partialMatches must be erase or keep';
  ELSEIF NOT JSON_SCHEMA_VALID(JSON_OBJECT('additionalProperties', c_text), v_selector) THEN
    SET v_problem = CONCAT(v_by, IF(v_has_type, ' and aggregateType', ''), ' must be a string of 1 to 255 characters');
  ELSE
    SET v_value = JSON_UNQUOTE(JSON_EXTRACT(v_selector, CONCAT('$.', v_by)));
    -- contains_text() ignores backslashes, so they don't count toward the minimum length. It also
    -- doesn't decode escaped control characters, so reject a value that contains a control
    -- character.
    IF v_by = 'containing' AND (
      CHAR_LENGTH(REPLACE(REPLACE(v_value, ' ', ''), CHAR(92 USING utf8mb4), '')) < c_min_text_chars
      OR REGEXP_LIKE(v_value, '[\\x00-\\x1f]')
    ) THEN
      SET v_problem = CONCAT(
        'containing must have at least ', c_min_text_chars, ' characters besides spaces, and no control character'
      );
    END IF;

    -- LOWER cuts off the text after these two letters, so the search would match unrelated events.
    IF v_by = 'containing' AND (
      LOCATE(x'C8BA', CAST(v_value AS BINARY)) > 0 OR LOCATE(x'C8BE', CAST(v_value AS BINARY)) > 0
    ) THEN
      SET v_problem = 'containing must not include U+023A or U+023E on MySQL. Select the events by ID, aggregate or ordering key';
    END IF;
  END IF;

  IF v_problem IS NOT NULL THEN
    SIGNAL SQLSTATE '22023' SET MESSAGE_TEXT = v_problem;
  END IF;

  SET v_pattern = value_pattern(IF(v_by = 'ids', JSON_EXTRACT(v_selector, '$.ids'), JSON_ARRAY(v_value)), v_by <> 'containing');
  IF v_choice = 'keep' THEN
    SET v_pattern = whole_pattern(v_value, v_pattern);
  END IF;

  RETURN JSON_MERGE_PATCH(v_selector, JSON_OBJECT('by', v_by, 'value', v_value, 'pattern', v_pattern));
END
