-- Returns the event ID for a row in an adopted table. A UUID is used as is, and any other ID is
-- hashed to a version 8 UUID. A row without an ID gets a random UUID.
--
-- The hash includes the row's content because a table can reuse its IDs after TRUNCATE. Consumers
-- would otherwise skip the new events as duplicates.
CREATE FUNCTION outbox.adopted_event_id(p_source VARCHAR(255), p_source_id LONGTEXT, p_event_type LONGTEXT, p_payload LONGTEXT)
RETURNS CHAR(36)
NO SQL
BEGIN
  DECLARE v_hash CHAR(64);

  IF OCTET_LENGTH(p_source_id) IN (32, 36) AND IS_UUID(p_source_id) THEN
    RETURN BIN_TO_UUID(UUID_TO_BIN(p_source_id));
  END IF;

  -- Hash the parts separately because their combined size could exceed max_allowed_packet.
  SET v_hash = SHA2(CONCAT_WS(' ', p_source, SHA2(p_source_id, 256), SHA2(p_event_type, 256), SHA2(p_payload, 256)), 256);
  IF p_source_id IS NULL THEN
    SET v_hash = HEX(RANDOM_BYTES(32));
  END IF;
  RETURN BIN_TO_UUID(UNHEX(CONCAT(SUBSTR(v_hash, 1, 12), '8', SUBSTR(v_hash, 14, 3), '8', SUBSTR(v_hash, 18, 15))));
END
