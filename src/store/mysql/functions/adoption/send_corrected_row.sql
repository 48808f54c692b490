-- Corrects a refused row and writes it as an event. If that succeeds, deletes the row and records
-- the action in the audit log. If p_request is NULL, it only validates the corrected row.
--
-- p_correction is {"values": {column: text or null}, "newId", "unquote", "wrap"}.
--
-- Returns one of these values:
--   sent         The event was written, the row passed validation, or p_request is already
--                in the audit log.
--   duplicate    An event with the same ID or idempotency key already exists, and its type,
--                payload, aggregate ID and destination match. The row is still deleted.
--   gone         The row doesn't exist.
--   Other text   The reason that the row is still invalid. The row isn't changed.
--
-- Each call handles one row, so it locks at most one ordering key. Locking more could deadlock with
-- a service that writes multiple keys.
CREATE FUNCTION outbox.send_corrected_row(
  p_id BIGINT,
  p_correction LONGTEXT,
  p_actor VARCHAR(255),
  p_reason LONGTEXT,
  p_request CHAR(36)
)
RETURNS TEXT
MODIFIES SQL DATA
BEGIN
  DECLARE v_values JSON DEFAULT JSON_EXTRACT(p_correction, '$.values');
  DECLARE v_wrap LONGTEXT DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_correction, '$.wrap'));
  DECLARE v_event_id CHAR(36);
  DECLARE v_source VARCHAR(255);
  DECLARE v_source_id, v_event_type, v_event_version, v_aggregate_type, v_aggregate_id, v_ordering_key, v_destination, v_headers,
    v_payload, v_idempotency_key, v_available_at, v_created_at, v_outcome LONGTEXT;

  -- Lock the row before the snapshot starts. For why this uses a no-op UPDATE, see
  -- lock_history.sql.
  IF p_request IS NOT NULL THEN
    UPDATE refused_rows
    SET refused_at = refused_at
    WHERE id = p_id;
  END IF;

  IF done_before(p_request) IS NOT NULL THEN
    RETURN 'sent';
  END IF;

  BEGIN
    DECLARE EXIT HANDLER FOR NOT FOUND RETURN 'gone';

    SELECT
      event_id,
      source,
      source_id,
      corrected_value(v_values, 'event_type', event_type),
      corrected_value(v_values, 'event_version', event_version),
      corrected_value(v_values, 'aggregate_type', aggregate_type),
      corrected_value(v_values, 'aggregate_id', aggregate_id),
      corrected_value(v_values, 'ordering_key', ordering_key),
      corrected_value(v_values, 'destination', destination),
      corrected_value(v_values, 'headers', headers),
      corrected_value(v_values, 'payload', payload),
      corrected_value(v_values, 'idempotency_key', idempotency_key),
      corrected_value(v_values, 'available_at', available_at),
      corrected_value(v_values, 'created_at', created_at)
    INTO v_event_id, v_source, v_source_id, v_event_type, v_event_version, v_aggregate_type, v_aggregate_id, v_ordering_key,
      v_destination, v_headers, v_payload, v_idempotency_key, v_available_at, v_created_at
    FROM refused_rows
    WHERE id = p_id;
  END;

  IF JSON_CONTAINS(p_correction, '{"newId": true}') THEN
    SET v_event_id = adopted_event_id(v_source, NULL, NULL, HEX(RANDOM_BYTES(16)));
  END IF;

  BEGIN
    DECLARE invalid_json CONDITION FOR SQLSTATE '22032';
    DECLARE EXIT HANDLER FOR invalid_json BEGIN END;

    IF JSON_CONTAINS(p_correction, '{"unquote": true}') AND JSON_TYPE(v_payload) = 'STRING' THEN
      SET v_payload = JSON_UNQUOTE(JSON_EXTRACT(v_payload, '$'));
    END IF;
  END;

  IF v_wrap IS NOT NULL THEN
    BEGIN
      -- Quote the payload if it isn't valid JSON. Use a handler because JSON_VALID() raises an
      -- error if the text is nested too deeply.
      DECLARE invalid_json CONDITION FOR SQLSTATE '22032';
      DECLARE EXIT HANDLER FOR invalid_json SET v_payload = JSON_QUOTE(v_payload);

      SET v_outcome = JSON_TYPE(v_payload);
    END;
    SET v_payload = CONCAT('{', JSON_QUOTE(v_wrap), ':', v_payload, '}');
  END IF;

  IF p_request IS NULL THEN
    RETURN COALESCE(find_row_problem(
      v_source_id, v_event_type, v_event_version, v_aggregate_type, v_aggregate_id, v_ordering_key, v_destination, v_headers,
      v_payload, v_idempotency_key, v_available_at, v_created_at
    ), 'sent');
  END IF;

  SET v_outcome = send_row(
    'refused', v_event_id, v_source, v_source_id, v_event_type, v_event_version, v_aggregate_type, v_aggregate_id,
    v_ordering_key, v_destination, v_headers, v_payload, v_idempotency_key, v_available_at, v_created_at, NULL, NULL
  );
  IF v_outcome NOT IN ('sent', 'duplicate') THEN
    RETURN v_outcome;
  END IF;

  DELETE FROM refused_rows
  WHERE id = p_id;

  INSERT INTO audit (actor, action, reason, filter, request, events)
  VALUES (p_actor, 'send-refused', p_reason, JSON_OBJECT('rows', JSON_ARRAY(p_id), 'table', v_source), p_request, 1);

  INSERT INTO audit_events (event_id, act_id)
  VALUES (v_event_id, LAST_INSERT_ID());

  RETURN v_outcome;
END
//
GRANT EXECUTE ON FUNCTION outbox.send_corrected_row TO outbox_operator
