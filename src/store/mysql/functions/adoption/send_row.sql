-- Writes the event for a row from an adopted table. If the row is invalid, it's stored in
-- refused_rows instead, unless it's already there. Returns 'sent', 'duplicate' or the reason that
-- the row is invalid. If p_reason is set, the row is treated as invalid without being checked.
--
-- p_origin specifies where the row came from:
--   new       It was just inserted, or it was held during a backfill.
--   pending   It's being backfilled and might have been sent before.
--   refused   It's already stored in refused_rows.
CREATE FUNCTION outbox.send_row(
  p_origin VARCHAR(20),
  p_event_id CHAR(36),
  p_source VARCHAR(255),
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
  p_created_at LONGTEXT,
  p_reason TEXT,
  p_source_row LONGTEXT
)
RETURNS TEXT
MODIFIES SQL DATA
BEGIN
  DECLARE v_id CHAR(36) DEFAULT COALESCE(p_event_id, adopted_event_id(p_source, p_source_id, p_event_type, p_payload));
  DECLARE v_reason TEXT DEFAULT COALESCE(p_reason, find_row_problem(
    p_source_id, p_event_type, p_event_version, p_aggregate_type, p_aggregate_id, p_ordering_key, p_destination, p_headers,
    p_payload, p_idempotency_key, p_available_at, p_created_at
  ));
  DECLARE v_has_same_key, v_has_same_content BOOLEAN;

  WHILE v_reason IS NULL DO
    BEGIN
      DECLARE duplicate_key CONDITION FOR 1062;
      DECLARE EXIT HANDLER FOR duplicate_key BEGIN END;

      INSERT INTO events (
        id, event_type, event_version, aggregate_type, aggregate_id, ordering_key, destination, headers, payload,
        idempotency_key, available_at, created_at
      )
      VALUES (
        v_id,
        p_event_type,
        COALESCE(p_event_version, 1),
        p_aggregate_type,
        p_aggregate_id,
        p_ordering_key,
        p_destination,
        adopted_headers(p_headers, p_source_id),
        p_payload,
        p_idempotency_key,
        IF(p_available_at IS NULL, NULL, parse_time(p_available_at)),
        IF(p_created_at IS NULL, UTC_TIMESTAMP(3), parse_time(p_created_at))
      );
      RETURN 'sent';
    END;

    -- Use locking reads because the conflicting event might be newer than the snapshot. Read only
    -- after a conflict because searching for a missing row locks a gap.
    SET v_has_same_key = FALSE;
    IF p_idempotency_key IS NOT NULL THEN
      SELECT COUNT(*) > 0, MAX((event_type, payload, aggregate_id, destination) <=> (
        p_event_type, p_payload, p_aggregate_id, p_destination
      ))
      INTO v_has_same_key, v_has_same_content
      FROM events FORCE INDEX (events_idempotency_key)
      WHERE idempotency_key = CAST(p_idempotency_key AS CHAR(255)) COLLATE utf8mb4_0900_bin
      FOR SHARE;
    END IF;

    IF NOT v_has_same_key THEN
      SELECT MAX((event_type, payload, aggregate_id, destination) <=> (p_event_type, p_payload, p_aggregate_id, p_destination))
      INTO v_has_same_content
      FROM events
      WHERE id = v_id
      FOR SHARE;
    END IF;

    IF p_origin = 'new' AND NOT v_has_same_key AND NOT REPLACE(v_id, '-', '') <=> REPLACE(LOWER(p_source_id), '-', '') THEN
      -- The table reused an ID that isn't a UUID, so this is a separate event with the same
      -- content. Retry with a random ID.
      SET v_id = adopted_event_id(p_source, NULL, NULL, NULL);
    ELSEIF v_has_same_content THEN
      RETURN 'duplicate';
    ELSE
      SET v_reason = IF(v_has_same_key, 'idempotency_key', 'event_id');
      SET v_reason = CONCAT(v_reason, ' is that of another event, with different content');
    END IF;
  END WHILE;

  IF p_origin = 'pending' THEN
    IF EXISTS (SELECT 1 FROM refused_rows WHERE event_id = v_id AND source = p_source) THEN
      RETURN 'duplicate';
    END IF;
  END IF;

  IF p_origin <> 'refused' THEN
    INSERT INTO refused_rows (
      source, source_id, event_id, reason, event_type, event_version, aggregate_type, aggregate_id, ordering_key, destination,
      headers, payload, idempotency_key, available_at, created_at, source_row
    )
    VALUES (
      p_source, p_source_id, v_id, v_reason, p_event_type, p_event_version, p_aggregate_type, p_aggregate_id, p_ordering_key,
      p_destination, p_headers, p_payload, p_idempotency_key, p_available_at, p_created_at, p_source_row
    );
  END IF;
  RETURN v_reason;
END
