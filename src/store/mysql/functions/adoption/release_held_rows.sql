-- Sends up to p_max_rows of the oldest rows held during a backfill, and returns the number of rows
-- processed. The caller must hold the lock on adoption_moves.
CREATE FUNCTION outbox.release_held_rows(p_source VARCHAR(255), p_max_rows INT)
RETURNS INT
MODIFIES SQL DATA
BEGIN
  DECLARE v_count INT DEFAULT 0;
  DECLARE v_position BIGINT;
  DECLARE v_is_sent BOOLEAN;
  DECLARE v_source_id, v_event_type, v_event_version, v_aggregate_type, v_aggregate_id, v_ordering_key, v_destination, v_headers,
    v_payload, v_idempotency_key, v_available_at, v_created_at, v_reason, v_source_row, v_outcome LONGTEXT;
  -- Select all rows from one snapshot so that a concurrently committed row can't be overtaken by a
  -- later row with the same key.
  DECLARE oldest CURSOR FOR
    SELECT position, is_sent, source_id, event_type, event_version, aggregate_type, aggregate_id, ordering_key, destination,
      headers, payload, idempotency_key, available_at, created_at, reason, source_row
    FROM held_rows FORCE INDEX (PRIMARY)
    WHERE source = p_source
    ORDER BY position
    LIMIT p_max_rows;

  OPEN oldest;
  LOOP
    BEGIN
      DECLARE EXIT HANDLER FOR NOT FOUND RETURN v_count;

      FETCH oldest
      INTO v_position, v_is_sent, v_source_id, v_event_type, v_event_version, v_aggregate_type, v_aggregate_id, v_ordering_key,
        v_destination, v_headers, v_payload, v_idempotency_key, v_available_at, v_created_at, v_reason, v_source_row;
    END;

    DELETE FROM held_rows
    WHERE source = p_source
      AND position = v_position;

    -- Skip the row if it was erased after the cursor opened. Also skip rows without an ordering
    -- key, which were sent immediately (is_sent).
    IF ROW_COUNT() = 1 AND NOT v_is_sent THEN
      SET v_outcome = send_row(
        'new', NULL, p_source, v_source_id, v_event_type, v_event_version, v_aggregate_type, v_aggregate_id, v_ordering_key,
        v_destination, v_headers, v_payload, v_idempotency_key, v_available_at, v_created_at, v_reason, v_source_row
      );
    END IF;
    SET v_count = v_count + 1;
  END LOOP;
END
