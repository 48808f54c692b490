-- Acquires one of p_slots concurrency slots for p_holder and holds it for p_hold_ms. Each p_kind
-- has separate slots. Returns false if other holders occupy all of them.
--
-- A holder reuses its existing slot, so the call is safe to repeat. To release a slot, specify 0
-- for p_hold_ms. A slot reserved under the name p_reservation is transferred to p_holder. If Lambda
-- delivers an invocation twice, the duplicate has to acquire a separate slot.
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

  -- Lock the first slot to serialize callers. Do this before any read so that the snapshot starts
  -- after the wait.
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
