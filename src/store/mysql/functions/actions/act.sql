-- Applies an operator's action to queued events, records it in the audit log and returns the number
-- of affected events. Repeating a recorded p_request returns the earlier result and has no effect.
-- For the actions, see apply_action.sql.
--
-- p_events is a JSON array of {"seq", "destination"}. The caller selects these events, in
-- mysql/operations.ts or with find_failed(), because this function must know which destinations to
-- lock before it reads anything.
CREATE FUNCTION outbox.act(
  p_action VARCHAR(20),
  p_events LONGTEXT,
  p_target VARCHAR(255),
  p_filter LONGTEXT,
  p_actor VARCHAR(255),
  p_reason LONGTEXT,
  p_request CHAR(36)
)
RETURNS INT
MODIFIES SQL DATA
BEGIN
  DECLARE v_earlier_result INT;
  DECLARE v_audit_id BIGINT;
  DECLARE v_events, v_seqs JSON;
  DECLARE v_destination VARCHAR(255);
  DECLARE v_no_more_queues BOOLEAN DEFAULT FALSE;

  DECLARE queues CURSOR FOR
    SELECT chosen.destination, JSON_ARRAYAGG(chosen.seq)
    FROM JSON_TABLE(v_events, '$[*]' COLUMNS (
      seq BIGINT PATH '$.seq',
      destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.destination'
    )) chosen
    GROUP BY chosen.destination;
  DECLARE CONTINUE HANDLER FOR NOT FOUND SET v_no_more_queues = TRUE;

  -- Lock the destinations in name order, like lock_destinations(). Use an upsert because a
  -- destination might not have a row to lock yet, for example if a writer misspelled its name.
  INSERT INTO destinations (name, configured)
  SELECT DISTINCT given.name, FALSE
  FROM JSON_TABLE(
    JSON_ARRAY_APPEND(JSON_EXTRACT(p_events, '$[*].destination'), '$', p_target),
    '$[*]' COLUMNS (name VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$')
  ) given
  WHERE given.name IS NOT NULL
  ORDER BY given.name
  ON DUPLICATE KEY UPDATE failures = destinations.failures;

  SET v_earlier_result = done_before(p_request);
  IF v_earlier_result IS NOT NULL THEN
    RETURN v_earlier_result;
  END IF;

  -- Check the events again because they might have changed while this call waited for the locks.
  CALL choose_again(p_action, p_filter, p_events, v_events);
  IF v_events IS NULL THEN
    RETURN 0;
  END IF;

  INSERT INTO audit (actor, action, reason, filter, request, events)
  VALUES (p_actor, p_action, p_reason, p_filter, p_request, JSON_LENGTH(v_events));
  SET v_audit_id = LAST_INSERT_ID();

  INSERT INTO audit_events (event_id, act_id, destination)
  SELECT DISTINCT chosen.id, v_audit_id, COALESCE(p_target, chosen.destination)
  FROM JSON_TABLE(v_events, '$[*]' COLUMNS (
    id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$.id',
    destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.destination'
  )) chosen;

  OPEN queues;
  each_queue: LOOP
    FETCH queues INTO v_destination, v_seqs;
    IF v_no_more_queues THEN
      LEAVE each_queue;
    END IF;

    CALL apply_action(p_action, v_destination, v_seqs, p_target, v_audit_id);
  END LOOP each_queue;
  CLOSE queues;

  CALL wake(v_events);

  RETURN JSON_LENGTH(v_events);
END
//
GRANT EXECUTE ON FUNCTION outbox.act TO outbox_operator
