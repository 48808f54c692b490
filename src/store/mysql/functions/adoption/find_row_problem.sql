-- Returns the reason that a row from an adopted table is invalid, or null if it's valid. Conflicts
-- with existing events aren't checked. The reason starts with a column name and never quotes a
-- value.
CREATE FUNCTION outbox.find_row_problem(
  p_source_id LONGTEXT,
  p_event_type LONGTEXT,
  p_event_version LONGTEXT,
  p_aggregate_type LONGTEXT,
  p_aggregate_id LONGTEXT,
  p_ordering_key LONGTEXT,
  p_destination LONGTEXT,
  p_headers LONGTEXT,
  p_payload LONGTEXT,
  p_idempotency_key LONGTEXT,
  p_available_at LONGTEXT,
  p_created_at LONGTEXT
)
RETURNS VARCHAR(255)
NO SQL
BEGIN
  DECLARE v_problem VARCHAR(255) DEFAULT 'headers is not a JSON object';
  DECLARE invalid_json CONDITION FOR SQLSTATE '22032';
  DECLARE EXIT HANDLER FOR invalid_json RETURN v_problem;

  IF p_headers IS NOT NULL THEN
    IF OCTET_LENGTH(p_headers) <= 8192 AND JSON_TYPE(p_headers) NOT IN ('OBJECT', 'NULL') THEN
      RETURN v_problem;
    END IF;
  END IF;

  SET v_problem = 'payload is not JSON';
  RETURN CASE
    WHEN p_event_type IS NULL THEN 'event_type is null. It must be 1 to 255 bytes'
    WHEN OCTET_LENGTH(p_event_type) NOT BETWEEN 1 AND 255
      THEN CONCAT('event_type has ', OCTET_LENGTH(p_event_type), ' bytes. It must be 1 to 255 bytes')
    WHEN OCTET_LENGTH(p_aggregate_type) > 255
      THEN CONCAT('aggregate_type has ', OCTET_LENGTH(p_aggregate_type), ' bytes. It must be at most 255 bytes')
    WHEN OCTET_LENGTH(p_aggregate_id) > 255
      THEN CONCAT('aggregate_id has ', OCTET_LENGTH(p_aggregate_id), ' bytes. It must be at most 255 bytes')
    WHEN OCTET_LENGTH(p_ordering_key) NOT BETWEEN 1 AND 255
      THEN CONCAT('ordering_key has ', OCTET_LENGTH(p_ordering_key), ' bytes. It must be null, or 1 to 255 bytes')
    WHEN OCTET_LENGTH(p_destination) NOT BETWEEN 1 AND 255
      THEN CONCAT('destination has ', OCTET_LENGTH(p_destination), ' bytes. It must be null, or 1 to 255 bytes')
    WHEN OCTET_LENGTH(p_idempotency_key) NOT BETWEEN 1 AND 255
      THEN CONCAT('idempotency_key has ', OCTET_LENGTH(p_idempotency_key), ' bytes. It must be null, or 1 to 255 bytes')
    WHEN p_event_version IS NOT NULL AND NOT REGEXP_LIKE(LEFT(p_event_version, 11), '^-?[0-9]{1,9}\\z')
      THEN 'event_version is not an integer of at most 9 digits'
    WHEN p_payload IS NULL THEN 'payload is missing. It must be JSON'
    WHEN JSON_TYPE(p_payload) = 'STRING' THEN 'payload is a bare JSON string. It must be any other JSON value'
    WHEN p_available_at IS NOT NULL AND parse_time(p_available_at) IS NULL
      THEN 'available_at is not a time. It must be in ISO 8601 format'
    WHEN p_created_at IS NOT NULL AND parse_time(p_created_at) IS NULL
      THEN 'created_at is not a time. It must be in ISO 8601 format'
    WHEN OCTET_LENGTH(p_headers) > 8192
      OR OCTET_LENGTH(p_source_id) > 8192
      OR OCTET_LENGTH(adopted_headers(p_headers, p_source_id)) > 8192
      THEN 'headers has more than 8192 bytes, with source-id'
  END;
END
