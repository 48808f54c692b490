-- Returns the event id for a row of an adopted table. A UUID stays as it is, and any other id gives a UUID of version 8.
-- A row without an id gets a random one.
--
-- The hash covers the content too, because a table reuses its ids after TRUNCATE, and consumers would skip those events.
CREATE FUNCTION outbox.adopted_event_id(p_source VARCHAR(255), p_source_id LONGTEXT, p_event_type LONGTEXT, p_payload LONGTEXT)
RETURNS CHAR(36)
NO SQL
BEGIN
  DECLARE v_hash CHAR(64);

  IF OCTET_LENGTH(p_source_id) IN (32, 36) AND IS_UUID(p_source_id) THEN
    RETURN BIN_TO_UUID(UUID_TO_BIN(p_source_id));
  END IF;

  -- The parts are hashed one by one, because together they might exceed max_allowed_packet.
  SET v_hash = SHA2(CONCAT_WS(' ', p_source, SHA2(p_source_id, 256), SHA2(p_event_type, 256), SHA2(p_payload, 256)), 256);
  IF p_source_id IS NULL THEN
    SET v_hash = HEX(RANDOM_BYTES(32));
  END IF;
  RETURN BIN_TO_UUID(UNHEX(CONCAT(SUBSTR(v_hash, 1, 12), '8', SUBSTR(v_hash, 14, 3), '8', SUBSTR(v_hash, 18, 15))));
END
