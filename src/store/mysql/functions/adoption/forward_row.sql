-- Forwards a new row from an adopted table. Returns 'held', the result of send_row(), or null if
-- the calling trigger is inactive (see adoption_state.sql).
--
-- After an upgrade, existing triggers continue to call their own release's version of this
-- function, which remains installed.
CREATE FUNCTION outbox.forward_row(
  p_revision VARCHAR(64),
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
  DECLARE v_state VARCHAR(20) DEFAULT adoption_state(p_source, p_revision);

  IF v_state IS NULL THEN
    RETURN NULL;
  END IF;

  IF v_state = 'moving' THEN
    -- Hold the row during a backfill so that it can't overtake pending rows with the same key.
    IF p_ordering_key IS NOT NULL THEN
      INSERT INTO held_rows (
        source, source_id, reason, event_type, event_version, aggregate_type, aggregate_id, ordering_key, destination, headers,
        payload, idempotency_key, available_at, created_at, source_row
      )
      VALUES (
        p_source, p_source_id, p_reason, p_event_type, p_event_version, p_aggregate_type, p_aggregate_id, p_ordering_key,
        p_destination, p_headers, p_payload, p_idempotency_key, p_available_at, p_created_at, p_source_row
      );
      RETURN 'held';
    END IF;

    -- Record the row as sent so that the backfill doesn't treat it as pending.
    INSERT INTO held_rows (source, source_id, is_sent)
    VALUES (p_source, p_source_id, TRUE);
  END IF;

  RETURN send_row(
    'new', NULL, p_source, p_source_id, p_event_type, p_event_version, p_aggregate_type, p_aggregate_id, p_ordering_key,
    p_destination, p_headers, p_payload, p_idempotency_key, p_available_at, p_created_at, p_reason, p_source_row
  );
END
