-- Selects up to p_rows due first attempts, oldest first, excluding the events in p_in_flight. This
-- fast path skips the searches that preserve each key's order, so it applies only if none of the
-- selected events has an ordering key. Sets p_candidates to the input for fit_claim(), or to NULL
-- if the caller must use choose_runs() instead.
--
-- The caller must hold the destination lock. For first attempts and the optimizer hints, see
-- lease_events.sql.
CREATE PROCEDURE outbox.choose_unkeyed(
  p_destination VARCHAR(255),
  p_from DATETIME(3),
  p_rows INT,
  p_in_flight JSON,
  OUT p_candidates JSON
)
READS SQL DATA
BEGIN
  DECLARE v_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  -- Leased events still appear as due in the index, so the scan must be able to read past them.
  DECLARE v_scan_rows INT DEFAULT p_rows + COALESCE(JSON_LENGTH(p_in_flight), 0);
  DECLARE v_starts_unkeyed BOOLEAN;

  -- Check the first event so that queues with ordering keys can skip the larger scan below.
  SELECT (
    SELECT /*+ NO_ICP(queued) */ queued.ordering_key IS NULL
    FROM queue queued FORCE INDEX (queue_priority)
    WHERE queued.destination = p_destination
      AND queued.suspect = FALSE
      AND queued.priority = 0
      AND queued.next_at BETWEEN p_from AND v_now
    ORDER BY queued.next_at, queued.seq
    LIMIT 1
  )
  INTO v_starts_unkeyed;

  IF v_starts_unkeyed THEN
    WITH in_flight AS (
      -- DISTINCT makes MySQL materialize and index the list.
      SELECT DISTINCT leased.seq
      FROM JSON_TABLE(p_in_flight, '$[*]' COLUMNS (seq BIGINT PATH '$')) leased
    ),
    front AS (
      SELECT /*+ NO_ICP(queued) */ queued.seq, queued.next_at, queued.bytes, queued.ordering_key IS NOT NULL AS has_key
      FROM queue queued FORCE INDEX (queue_priority)
      WHERE queued.destination = p_destination
        AND queued.suspect = FALSE
        AND queued.priority = 0
        AND queued.next_at BETWEEN p_from AND v_now
      ORDER BY queued.next_at, queued.seq
      LIMIT v_scan_rows
    ),
    available AS (
      SELECT front.*
      FROM front
      LEFT JOIN in_flight
        ON in_flight.seq = front.seq
      WHERE in_flight.seq IS NULL
      ORDER BY front.next_at, front.seq
      LIMIT p_rows
    )
    -- fit_claim() sorts candidates by their second element, so derive that element from next_at.
    SELECT IF(MAX(has_key), NULL, JSON_ARRAYAGG(JSON_ARRAY(seq, TIMESTAMPDIFF(MICROSECOND, v_now, next_at), bytes, 0, 1)))
    INTO p_candidates
    FROM available;
  END IF;
END
