-- Gives p_holder one of the slots 1 to p_slots of a kind for p_hold_ms, and returns false if others hold them all.
--
-- A holder keeps its slot, so a retry takes no second one, and a hold of 0 ms releases it. A slot that was reserved under the
-- name p_reservation passes to p_holder. If Lambda delivers an invocation twice, the second needs a slot of its own.
CREATE FUNCTION outbox.take_slot(
  p_kind VARCHAR(20),
  p_holder VARCHAR(255),
  p_reservation VARCHAR(255),
  p_slots INT,
  p_hold_ms INT
)
RETURNS BOOLEAN
MODIFIES SQL DATA
BEGIN
  DECLARE v_until DATETIME(3) DEFAULT UTC_TIMESTAMP(3) + INTERVAL p_hold_ms * 1000 MICROSECOND;
  DECLARE v_number INT;

  -- Callers take turns by locking the first slot. Nothing is read before, so the snapshot begins after the wait.
  INSERT INTO slots (kind, number, holder, started, held_until)
  VALUES (p_kind, 1, '', FALSE, '1970-01-01')
  ON DUPLICATE KEY UPDATE started = started;

  SELECT COALESCE(
    MIN(IF(slot.holder IN (p_holder, p_reservation), candidate.number, NULL)),
    MIN(IF(slot.held_until > UTC_TIMESTAMP(3), NULL, candidate.number))
  )
  INTO v_number
  FROM JSON_TABLE(CONCAT('[0', REPEAT(',0', p_slots), ']'), '$[*]' COLUMNS (number FOR ORDINALITY)) candidate
  LEFT JOIN slots slot
    ON slot.kind = p_kind AND slot.number = candidate.number
  WHERE candidate.number <= p_slots;

  IF v_number IS NULL THEN
    RETURN FALSE;
  END IF;

  INSERT INTO slots (kind, number, holder, started, held_until)
  VALUES (p_kind, v_number, p_holder, p_reservation IS NOT NULL, v_until)
  ON DUPLICATE KEY UPDATE
    holder = p_holder,
    started = p_reservation IS NOT NULL,
    held_until = v_until;

  RETURN TRUE;
END
//
GRANT EXECUTE ON FUNCTION outbox.take_slot TO outbox_relay
