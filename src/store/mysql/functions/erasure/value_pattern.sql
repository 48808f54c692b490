-- Returns a regular expression that matches any string in the JSON array p_values, or NULL if the
-- array is empty. With p_whole_words, 42 matches in "order-42" but not in "1420".
CREATE FUNCTION outbox.value_pattern(p_values JSON, p_whole_words BOOLEAN)
RETURNS LONGTEXT
NO SQL
BEGIN
  DECLARE v_choices, v_value LONGTEXT;
  DECLARE v_index INT DEFAULT 0;

  -- Use a loop because GROUP_CONCAT would truncate a long list.
  WHILE v_index < JSON_LENGTH(p_values) DO
    SET v_value = JSON_UNQUOTE(JSON_EXTRACT(p_values, CONCAT('$[', v_index, ']')));
    SET v_choices = CONCAT_WS('|', v_choices, REGEXP_REPLACE(v_value, '\\W', '\\\\$0'));
    SET v_index = v_index + 1;
  END WHILE;

  RETURN IF(p_whole_words, CONCAT('(?<![0-9a-z])(', v_choices, ')(?![0-9a-z])'), v_choices);
END
