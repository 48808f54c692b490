-- Describes what a queued event is waiting for, using the same text as on PostgreSQL.
CREATE FUNCTION outbox.waits_for(p_seq BIGINT, p_destination VARCHAR(255))
RETURNS VARCHAR(1000)
READS SQL DATA
BEGIN
  DECLARE v_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  DECLARE v_words VARCHAR(1000);

  -- MAX() produces a null instead of an empty result if the event has left the queue.
  SELECT MAX(CASE
    WHEN q.failed_at IS NOT NULL
      THEN 'an operator: retry, reroute or discard it'
    WHEN held.until IS NOT NULL
      THEN CONCAT(
        'the answer of its destination; relay ', held.relay, ' holds it until ', DATE_FORMAT(held.until, '%Y-%m-%d %H:%i:%s+00')
      )
    WHEN q.due_at > v_now
      THEN 'its time'
    WHEN q.destination = ''
      THEN 'a route for its type'
    WHEN earlier.event_id IS NOT NULL
      THEN CONCAT(IF(earlier.failed_at IS NULL, 'event ', 'failed event '), earlier.event_id, ' of its ordering key')
    WHEN d.configured IS NOT TRUE
      THEN CONCAT('destination "', q.destination, '", which is not configured')
    WHEN destination_mode(d.failures, d.paused_until, d.error_code) = 'paused'
      THEN CONCAT('destination "', q.destination, '", which is paused: ', LEFT(d.error, 200))
    WHEN destination_mode(d.failures, d.paused_until, d.error_code) IN ('backing_off', 'retry_after')
      THEN CONCAT('destination "', q.destination, '", which is down: ', d.error_code)
    WHEN q.crashes > 1 AND q.next_at > v_now
      THEN CONCAT('its next try: ', q.crashes, ' relays in a row ended while they held it')
    WHEN q.next_at > v_now
      THEN 'its next try'
    WHEN q.crashes > 0
      THEN CONCAT('a relay that tries it with few others: ', q.crashes, ' in a row ended while they held it')
    ELSE 'a relay'
  END)
  INTO v_words
  FROM queue q
  LEFT JOIN destinations d
    ON d.name = q.destination
  LEFT JOIN leases held
    ON held.destination = q.destination
    AND held.until > v_now
    AND q.seq MEMBER OF (held.events)
  -- For an explanation of the index hint and the ORDER BY, see lease_events.sql.
  LEFT JOIN LATERAL (
    SELECT b.event_id, b.failed_at
    FROM queue b FORCE INDEX (queue_key)
    WHERE b.destination = q.destination
      AND b.ordering_key = q.ordering_key
      AND b.seq < q.seq
    ORDER BY b.destination, b.ordering_key, b.seq
    LIMIT 1
  ) earlier ON TRUE
  WHERE q.seq = p_seq
    AND q.destination = p_destination;

  RETURN v_words;
END
//
GRANT EXECUTE ON FUNCTION outbox.waits_for TO outbox_operator
