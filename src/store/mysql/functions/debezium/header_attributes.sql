-- Returns an event's headers as CloudEvents attributes, such as ,"xtenant":"a". It follows the same
-- rules as reduceHeaders() in src/destinations/shared.
--
-- Returns null if only the relay can encode the headers. This applies to escape sequences,
-- characters outside printable ASCII, values that aren't strings, names that start with a digit and
-- headers that would be renamed or dropped.
CREATE FUNCTION outbox.header_attributes(p_headers TEXT)
RETURNS TEXT
DETERMINISTIC NO SQL
BEGIN
  DECLARE c_backslash CHAR(1) DEFAULT CHAR(92 USING utf8mb4);
  DECLARE v_attributes TEXT DEFAULT '';
  DECLARE v_rest TEXT DEFAULT p_headers;
  DECLARE v_header, v_name TEXT;

  IF p_headers REGEXP '[^ -~]' OR LOCATE(c_backslash, p_headers) > 0 THEN
    RETURN NULL;
  END IF;

  -- Parse the text directly because MySQL's JSON functions would reorder the headers. There are no
  -- escape sequences, so each header with a string value ends at its fourth quotation mark.
  WHILE LOCATE('"', v_rest) > 0 DO
    SET v_header = SUBSTRING_INDEX(v_rest, '"', 4);
    SET v_rest = SUBSTRING(v_rest, CHAR_LENGTH(v_header) + 2);
    SET v_name = LOWER(LEFT(REGEXP_REPLACE(SUBSTRING_INDEX(v_header, '"', 2), '[^A-Za-z0-9]', ''), 20));

    IF TRIM(SUBSTRING_INDEX(SUBSTRING_INDEX(v_header, '"', 3), '"', -1)) <> ':'
      OR v_name < 'a'
      OR LOCATE(CONCAT(',"', v_name, '":'), v_attributes) > 0
      OR v_name IN (
        'specversion', 'id', 'source', 'type', 'time', 'subject', 'datacontenttype', 'dataschema', 'data',
        'partitionkey', 'eventversion', 'replayid', 'schemaurl', 'validate'
      )
    THEN
      RETURN NULL;
    END IF;
    SET v_attributes = CONCAT(v_attributes, ',"', v_name, '":"', SUBSTRING_INDEX(v_header, '"', -1), '"');
  END WHILE;

  RETURN v_attributes;
END
