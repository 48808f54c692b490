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
--   value     That field's value, or null for ids.
--   pattern   A regular expression that finds the value in text.
CREATE OR REPLACE FUNCTION read_selector(p_selector text)
RETURNS jsonb
LANGUAGE plpgsql
SET search_path FROM CURRENT
AS $$
DECLARE
  c_min_text_chars CONSTANT integer := 6;
  c_max_ids        CONSTANT integer := 100;
  v_selector       jsonb;
  v_fields         text[];
  v_by             text;
  v_values         text[];
  v_problem        text;
  v_pattern        text;
BEGIN
  BEGIN
    v_selector := p_selector;
    v_fields := ARRAY(SELECT field FROM jsonb_object_keys(v_selector) AS field ORDER BY field COLLATE "C");
    v_by := v_fields[1];
    IF v_by = 'ids' THEN
      v_values := ARRAY(SELECT CAST(CAST(id AS uuid) AS text) FROM jsonb_array_elements_text(v_selector -> 'ids') AS id);
    ELSE
      v_values := ARRAY[v_selector ->> v_by];
    END IF;
  EXCEPTION WHEN data_exception THEN
    v_values := NULL;
  END;

  v_problem := CASE
    WHEN v_by IS NULL
      OR v_fields NOT IN (
        '{ids}', '{aggregateId}', '{aggregateId,aggregateType}', '{orderingKey}', '{containing}', '{containing,partialMatches}'
      )
      THEN 'the selector must be a JSON object with exactly one of ids, aggregateId, orderingKey and containing'
    WHEN v_by = 'ids'
      THEN CASE WHEN (cardinality(v_values) BETWEEN 1 AND c_max_ids AND array_position(v_values, NULL) IS NULL) IS NOT TRUE
        THEN format('ids must be an array of 1 to %s UUIDs', c_max_ids)
      END
    WHEN v_selector -> 'partialMatches' NOT IN ('"erase"', '"keep"')
      THEN 'partialMatches must be erase or keep'
    WHEN EXISTS (
      SELECT
      FROM jsonb_each(v_selector) AS field
      WHERE jsonb_typeof(field.value) <> 'string' OR length(field.value #>> '{}') NOT BETWEEN 1 AND 255
    )
      THEN format('%s must be a string of 1 to 255 characters', array_to_string(v_fields, ' and '))
    -- contains_text() ignores backslashes, so they do not count toward the minimum length. It also does
    -- not decode escaped control characters, so reject those.
    WHEN v_by = 'containing' AND (length(translate(v_values[1], E' \\', '')) < c_min_text_chars OR v_values[1] ~ E'[\\x01-\\x1f]')
      THEN format('containing must have at least %s characters besides spaces, and no control character', c_min_text_chars)
  END;
  IF v_problem IS NOT NULL THEN
    RAISE invalid_parameter_value USING MESSAGE = v_problem;
  END IF;

  v_pattern := value_pattern(v_values, v_by <> 'containing');
  IF v_selector ->> 'partialMatches' = 'keep' THEN
    v_pattern := whole_pattern(v_values[1], v_pattern);
  END IF;

  RETURN v_selector || jsonb_build_object(
    'by', v_by,
    'value', CASE WHEN v_by <> 'ids' THEN v_values[1] END,
    'pattern', v_pattern
  );
END $$;
