-- Performs the next step of an erasure in a separate transaction. The caller is erase().
--
-- For p_selector, see read_selector.sql. p_request must be a new UUID for each erasure. The
-- request's audit entry stores the counts and the cursor, so the call is safe to repeat after a
-- lost response. The entry doesn't store the selector's value, and the value is redacted from its
-- reason.
--
-- If the selector could match someone else, the erasure starts with the "check" step, which searches
-- without deleting anything. It raises an error for a partial match that the selector doesn't decide
-- about. If a numeric aggregate ID has multiple types, it saves them in the progress, and the
-- "ambiguous" step raises the error. Later batches get the same tests because they can have new
-- matches. To save a search, the check remembers its first matches, and the "found" step erases them
-- and continues from the "resume" cursor.
--
-- The "events" step erases the matching events. The "errors", "failures", "audit", "locks" and
-- "others" steps then sweep the rest of the outbox for the value, and the "swept" flag tracks this
-- sweep. The erasure is done when a complete search after the sweep finds no events.
--
-- If a value with leading or trailing whitespace didn't match anything, the "trimmed" step searches
-- again without the whitespace and raises an error if that matches.
--
-- This procedure never waits for a writer or locks a gap. It can't be a function because it
-- requires SKIP LOCKED and READ COMMITTED.
CREATE PROCEDURE outbox.erase_step(p_selector LONGTEXT, p_actor LONGTEXT, p_reason LONGTEXT, p_request LONGTEXT)
MODIFIES SQL DATA
BEGIN
  DECLARE c_wait_seconds DECIMAL(3, 2) DEFAULT 0.25;
  DECLARE c_max_found INT DEFAULT 500;
  DECLARE c_padding VARCHAR(40) DEFAULT '^[\\s\\p{Cf}]+|[\\s\\p{Cf}]+\\z';

  DECLARE v_request CHAR(36) DEFAULT LOWER(LEFT(p_request, 36));
  DECLARE v_selector, v_trimmed, v_state, v_ids, v_positions, v_blockers JSON;
  DECLARE v_refused_rows, v_held_rows, v_entries, v_types, v_found JSON;
  DECLARE v_fingerprint, v_action, v_step VARCHAR(20);
  DECLARE v_value, v_after, v_resume, v_reason TEXT;
  DECLARE v_message VARCHAR(128);
  DECLARE v_entry BIGINT;
  DECLARE v_is_undecided, v_is_untyped, v_is_numeric, v_is_swept BOOLEAN;
  DECLARE v_waiting, v_erased, v_undelivered, v_held INT DEFAULT 0;
  DECLARE transaction_in_progress CONDITION FOR 1568;
  DECLARE EXIT HANDLER FOR transaction_in_progress
    SIGNAL SQLSTATE '25001' SET MESSAGE_TEXT = 'erase needs a transaction of its own, so commit before each call';

  -- Run SET TRANSACTION first because it fails if the caller has an open transaction. START
  -- TRANSACTION would implicitly commit that transaction.
  SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
  START TRANSACTION;

  BEGIN
    DECLARE EXIT HANDLER FOR SQLEXCEPTION
    BEGIN
      ROLLBACK;
      RESIGNAL;
    END;

    DO require_writer();
    SET v_selector = read_selector(p_selector);
    SET v_trimmed = JSON_REPLACE(
      v_selector,
      '$.value', REGEXP_REPLACE(JSON_VALUE(v_selector, '$.value'), c_padding, ''),
      '$.aggregateType', REGEXP_REPLACE(JSON_VALUE(v_selector, '$.aggregateType'), c_padding, '')
    );
    SET v_value = JSON_UNQUOTE(JSON_EXTRACT(v_selector, '$.value'));
    SET v_is_undecided = JSON_VALUE(v_selector, '$.by') = 'containing' AND JSON_EXTRACT(v_selector, '$.partialMatches') IS NULL;
    SET v_is_untyped = JSON_VALUE(v_selector, '$.by') = 'aggregateId' AND JSON_EXTRACT(v_selector, '$.aggregateType') IS NULL;
    SET v_is_numeric = v_is_untyped AND NOT REGEXP_LIKE(v_value, '[^0-9]');
    SET v_fingerprint = LEFT(SHA2(CONCAT(v_request, CONVERT(v_selector USING utf8mb4)), 256), 8);
    IF (
      CHAR_LENGTH(p_actor) BETWEEN 1 AND 255
      AND CHAR_LENGTH(TRIM(p_reason)) BETWEEN 1 AND 500
      AND CHAR_LENGTH(p_request) = 36
      AND IS_UUID(p_request)
    ) IS NOT TRUE THEN
      SIGNAL SQLSTATE '22023'
      SET MESSAGE_TEXT = 'erase needs an actor of 1 to 255 characters, a reason of 1 to 500, and a UUID as its request';
    END IF;

    -- Serialize erasures. Also block replays and repairs, which could queue an event that's being
    -- erased.
    CALL lock_history();

    SELECT MAX(entry.action), JSON_EXTRACT(JSON_ARRAYAGG(entry.filter), '$[0]')
    INTO v_action, v_state
    FROM audit entry
    WHERE entry.request = v_request;

    IF v_action IS NULL THEN
      SET v_state = JSON_OBJECT('erased', 0, 'undelivered', 0);
      SET v_reason = redact(p_reason, v_selector);
      INSERT INTO audit (actor, action, reason, filter, request, events)
      VALUES (p_actor, 'erase', v_reason, v_state, v_request, 0);
    ELSEIF v_action <> 'erase' OR JSON_VALUE(v_state, '$.next.fingerprint') <> v_fingerprint THEN
      SIGNAL SQLSTATE '22023' SET MESSAGE_TEXT = 'this request belongs to another action or selector, so use a new UUID';
    END IF;

    -- A finished erasure has no "next" field, so repeating its request starts over. The fingerprint
    -- is gone, so a changed selector can't be detected.
    SET v_step = COALESCE(JSON_VALUE(v_state, '$.next.step'), IF(v_is_undecided OR v_is_numeric, 'check', 'events'));
    SET v_after = JSON_VALUE(v_state, '$.next.after');
    SET v_is_swept = COALESCE(JSON_VALUE(v_state, '$.next.swept' RETURNING SIGNED), FALSE);
    SET v_waiting = COALESCE(JSON_VALUE(v_state, '$.waiting' RETURNING SIGNED), 0);
    SET v_types = JSON_EXTRACT(v_state, '$.aggregateTypes');
    SET v_found = JSON_EXTRACT(v_state, '$.next.found');
    SET v_resume = JSON_VALUE(v_state, '$.next.resume');
    SET v_positions = JSON_EXTRACT(v_state, '$.next.positions');

    CASE
    -- find_last_blockers() ran out of time in the previous call, so continue with the same batch.
    WHEN v_positions IS NOT NULL THEN
      SET v_ids = JSON_EXTRACT(v_state, '$.next.batch');
    WHEN v_step = 'check' THEN
      CALL find_matches(v_selector, v_after, v_ids, v_refused_rows, v_held_rows, v_entries);
      IF JSON_LENGTH(v_found) + JSON_LENGTH(v_ids) > c_max_found THEN
        SET v_resume = COALESCE(v_resume, JSON_VALUE(v_state, '$.next.after'));
      ELSEIF v_resume IS NULL THEN
        SET v_found = COALESCE(JSON_MERGE_PRESERVE(v_found, v_ids), v_found, v_ids);
      END IF;
    WHEN v_step = 'ambiguous' THEN
      SET v_message = LEFT(CONCAT('the ID has multiple aggregate types, so set aggregateType to one of ', CAST(v_types AS CHAR)), 128);
      SIGNAL SQLSTATE '22023' SET MESSAGE_TEXT = v_message;
    WHEN v_step = 'found' THEN
      SET v_step = 'events', v_ids = v_found, v_after = v_resume, v_waiting = 0;
    WHEN v_step = 'events' THEN
      SET v_waiting = IF(v_after IS NULL, 0, v_waiting);
      CALL find_erasable(v_selector, v_after, v_ids);
    WHEN v_step = 'errors' THEN
      CALL redact_errors(v_selector, v_after, v_ids);
    WHEN v_step = 'failures' THEN
      CALL redact_failures(v_selector, v_after, v_held);
    WHEN v_step = 'audit' AND v_is_undecided THEN
      -- Redact only whole matches because an entry can commit between these calls.
      SET v_entry = v_after;
      CALL find_partial_entries(v_value, v_entry, v_entries);
      CALL redact_audit(read_selector(JSON_SET(p_selector, '$.partialMatches', 'keep')), v_after);
    WHEN v_step = 'audit' THEN
      CALL redact_audit(v_selector, v_after);
    WHEN v_step = 'locks' THEN
      CALL erase_writer_locks(v_selector, v_after, v_held);
    WHEN v_step = 'others' THEN
      CALL find_erasable_rows(v_selector, v_after, v_refused_rows, v_held_rows);
    WHEN v_step = 'trimmed' THEN
      CALL find_erasable(v_trimmed, v_after, v_ids);
      IF v_ids IS NOT NULL THEN
        SIGNAL SQLSTATE '22023'
        SET MESSAGE_TEXT = 'the value matches no event as it is, but does without the white space around it, so trim it';
      END IF;
    END CASE;

    IF v_is_undecided
      AND (v_entries IS NOT NULL OR JSON_LENGTH(select_partial_matches(v_value, v_ids, v_refused_rows, v_held_rows)) > 0)
    THEN
      SIGNAL SQLSTATE '22023'
      SET MESSAGE_TEXT = 'the text is also inside a longer word or address, so review a dry run and set partialMatches to erase or keep';
    END IF;

    IF v_is_untyped THEN
      SET v_types = add_aggregate_types(v_types, v_ids, v_refused_rows, v_held_rows);
    END IF;

    -- Let the check finish so that the error lists all types.
    IF v_is_numeric AND (v_step <> 'check' OR v_after IS NULL) AND JSON_LENGTH(v_types) - JSON_CONTAINS(v_types, 'null') > 1 THEN
      SET v_step = 'ambiguous', v_positions = NULL;
    ELSEIF v_step = 'others' THEN
      CALL delete_erasable_rows(v_refused_rows, v_held_rows, v_erased);
      SET v_undelivered = v_erased;
      IF v_after IS NULL THEN
        CALL redact_destinations(v_selector);
      END IF;
    ELSEIF v_step <> 'check' AND v_ids IS NOT NULL THEN
      CALL find_last_blockers(v_ids, v_selector, v_positions, v_blockers);
      IF v_positions IS NULL THEN
        CALL erase_events(v_ids, v_selector, v_blockers, v_erased, v_undelivered, v_held);
      END IF;
    END IF;
    SET v_is_swept = v_is_swept AND v_ids IS NULL AND v_held = 0;
    SET v_waiting = v_waiting + v_held;

    IF v_after IS NULL AND v_positions IS NULL AND v_step <> 'ambiguous' THEN
      SET v_step = CASE
        WHEN v_step = 'check' THEN 'found'
        WHEN v_step = 'errors' THEN 'failures'
        WHEN v_step = 'failures' THEN 'audit'
        WHEN v_step = 'audit' THEN 'locks'
        WHEN v_step = 'locks' THEN 'others'
        WHEN v_step = 'others' OR v_waiting > 0 THEN 'events'
        WHEN NOT v_is_swept THEN 'errors'
        WHEN v_step = 'events' AND JSON_EXTRACT(v_state, '$.erased') = 0 AND v_trimmed <> v_selector THEN 'trimmed'
      END;
      SET v_is_swept = v_is_swept OR v_step = 'errors';
    END IF;

    -- JSON_MERGE_PATCH omits the null fields.
    UPDATE audit
    SET filter = JSON_MERGE_PATCH('{}', JSON_OBJECT(
      'by', JSON_EXTRACT(v_selector, '$.by'),
      'erased', JSON_VALUE(v_state, '$.erased' RETURNING SIGNED) + v_erased,
      'undelivered', JSON_VALUE(v_state, '$.undelivered' RETURNING SIGNED) + v_undelivered,
      'waiting', v_waiting,
      'aggregateTypes', v_types,
      'done', CAST(IF(v_step IS NULL, 'true', 'false') AS JSON),
      'next', IF(v_step IS NULL, NULL, JSON_OBJECT(
        'step', v_step,
        'after', v_after,
        'swept', v_is_swept + 0,
        'fingerprint', v_fingerprint,
        'found', IF(v_step IN ('check', 'found'), v_found, NULL),
        'resume', IF(v_step IN ('check', 'found'), v_resume, NULL),
        'positions', v_positions,
        'batch', IF(v_positions IS NULL, NULL, v_ids)
      ))
    ))
    WHERE request = v_request;

    COMMIT;
  END;

  -- If the erasure is waiting, for example for leased or locked events, sleep here so that the
  -- caller can loop without adding a delay.
  IF v_waiting > 0 AND v_step = 'events' AND v_after IS NULL THEN
    DO SLEEP(c_wait_seconds);
  END IF;
END
