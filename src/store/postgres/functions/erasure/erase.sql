-- Performs the next step of an erasure and returns the result of erase_progress(). Call it
-- repeatedly with the same arguments, each time in a separate transaction, until "done" is true.
-- Services call this function, so its parameters and its result's fields must never change.
--
-- For p_selector, see read_selector.sql. p_request must be a new UUID for each erasure. The
-- request's audit entry stores the counts and the cursor, so the call is safe to repeat after a
-- lost response. The entry doesn't store the selector's value.
--
-- If the selector could match someone else, the erasure starts with the "check" step, which searches
-- without deleting anything. It raises an error for a partial match that the selector doesn't decide
-- about. If a numeric aggregate ID has multiple types, it saves them in the progress, and the
-- "ambiguous" step raises the error. Later batches get the same tests because they can have new
-- matches. To save a search, the check remembers its first matches, and the "found" step erases them
-- and continues from the "resume" cursor.
--
-- The "events" step erases the matching events. The "errors", "failures", "audit" and "others" steps
-- form a sweep, which removes the selector's value from errors, the audit log and other data that
-- doesn't belong to those events. The "swept" flag is set when a sweep starts and cleared when a step
-- finds events to erase or skips locked rows. The erasure is done when a complete search after the
-- sweep finds no events.
--
-- If a value with leading or trailing whitespace didn't match anything, the "trimmed" step searches
-- again without the whitespace and raises an error if that matches.
CREATE OR REPLACE FUNCTION erase(p_selector text, p_actor text, p_reason text, p_request uuid)
RETURNS text
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path FROM CURRENT
SET jit = off
AS $$
DECLARE
  c_outbox_locks CONSTANT integer := 1869968482;
  c_repair_lock  CONSTANT integer := -1;
  c_wait_seconds CONSTANT numeric := 0.25;
  c_max_found    CONSTANT integer := 500;
  c_setting      CONSTANT text := 'outbox.erased_in_transaction';
  c_padding      CONSTANT text := E'[\\s\\u00a0\\u00ad\\u1680\\u2000-\\u200f\\u2028-\\u202f\\u205f-\\u206f\\u3000\\ufeff]+';
  v_selector     jsonb := read_selector(p_selector);
  v_trimmed      jsonb := v_selector || (
    SELECT jsonb_object_agg(field.key, regexp_replace(field.value, '^' || c_padding || '|' || c_padding || '$', '', 'g'))
    FROM jsonb_each_text(v_selector - 'ids' - 'value' - 'pattern') AS field
  );
  v_fingerprint  text := left(encode(sha256(convert_to(concat(p_request, v_selector), 'UTF8')), 'hex'), 8);
  v_is_undecided boolean := v_selector ->> 'by' = 'containing' AND v_selector -> 'partialMatches' IS NULL;
  v_is_untyped   boolean := v_selector ->> 'by' = 'aggregateId' AND v_selector -> 'aggregateType' IS NULL;
  v_is_numeric   boolean := v_is_untyped AND v_selector ->> 'value' !~ '[^0-9]';
  v_entry        audit%ROWTYPE;
  v_state        jsonb;
  v_step         text;
  v_after        text;
  v_is_swept     boolean;
  v_waiting      integer;
  v_ids          uuid[];
  v_refused_rows bigint[];
  v_held_rows    bigint[];
  v_sources      text[];
  v_entries      bigint[];
  v_types        jsonb;
  v_found        uuid[];
  v_resume       text;
  v_positions    jsonb;
  v_blockers     text[];
  v_free_ids     uuid[];
  v_erased       integer := 0;
  v_undelivered  integer := 0;
  v_held         integer := 0;
BEGIN
  PERFORM require_read_committed();

  IF p_request IS NULL OR (length(p_actor) BETWEEN 1 AND 255 AND length(trim(p_reason)) BETWEEN 1 AND 500) IS NOT TRUE THEN
    RAISE invalid_parameter_value
    USING MESSAGE = 'erase needs an actor of 1 to 255 characters, a reason of 1 to 500, and a UUID as its request';
  END IF;

  -- Reject a second call in the same transaction. A loop would keep the destinations locked while
  -- waiting for relays that need those locks.
  IF current_setting(c_setting, true) = 'true' THEN
    RAISE active_sql_transaction USING MESSAGE = 'erase needs a transaction of its own, so commit after each call';
  END IF;
  PERFORM set_config(c_setting, 'true', true);

  -- If the erasure is waiting for leased or locked events, sleep here so that the caller can loop
  -- without adding a delay.
  PERFORM pg_sleep(c_wait_seconds)
  FROM audit
  WHERE request = p_request
    AND filter ->> 'waiting' <> '0'
    AND filter #>> '{next,step}' = 'events'
    AND filter #>> '{next,after}' IS NULL;

  -- Serialize erasures. Also block repairs, which could queue an event that is being erased.
  PERFORM pg_advisory_xact_lock(c_outbox_locks, c_repair_lock);

  INSERT INTO audit (actor, action, reason, filter, request, event_ids)
  SELECT p_actor, 'erase', redact(p_reason, v_selector), '{"erased": 0, "undelivered": 0}', p_request, '{}'
  WHERE NOT EXISTS (SELECT FROM audit WHERE request = p_request);

  SELECT *
  INTO v_entry
  FROM audit
  WHERE request = p_request;
  v_state := v_entry.filter;

  IF v_entry.action <> 'erase' OR v_state #>> '{next,fingerprint}' <> v_fingerprint THEN
    RAISE invalid_parameter_value USING MESSAGE = 'this request belongs to another action or selector, so use a new UUID';
  END IF;

  -- A finished erasure has no cursor, so repeating its request starts over. The fingerprint of the
  -- selector was part of the cursor, so a changed selector cannot be detected.
  v_step := COALESCE(v_state #>> '{next,step}', CASE WHEN v_is_undecided OR v_is_numeric THEN 'check' ELSE 'events' END);
  v_after := v_state #>> '{next,after}';
  v_is_swept := COALESCE(CAST(v_state #>> '{next,swept}' AS boolean), false);
  v_waiting := COALESCE(CAST(v_state ->> 'waiting' AS integer), 0);
  v_types := v_state -> 'aggregateTypes';
  v_found := ARRAY(SELECT CAST(jsonb_array_elements_text(v_state #> '{next,found}') AS uuid));
  v_resume := v_state #>> '{next,resume}';
  v_positions := v_state #> '{next,positions}';

  CASE
  -- find_last_blockers() ran out of time in the previous call, so continue with the same batch.
  WHEN v_positions IS NOT NULL THEN
    v_ids := ARRAY(SELECT CAST(jsonb_array_elements_text(v_state #> '{next,batch}') AS uuid));
  WHEN v_step = 'check' THEN
    SELECT *
    INTO v_ids, v_refused_rows, v_held_rows, v_sources, v_entries, v_after
    FROM find_matches(v_selector, v_after);

    IF cardinality(v_found || v_ids) > c_max_found THEN
      v_resume := COALESCE(v_resume, v_state #>> '{next,after}');
    ELSIF v_resume IS NULL THEN
      v_found := v_found || v_ids;
    END IF;
  WHEN v_step = 'ambiguous' THEN
    RAISE invalid_parameter_value
    USING MESSAGE = 'the ID has multiple aggregate types, so set aggregateType to one of ' || CAST(v_types AS text);
  WHEN v_step = 'found' THEN
    v_step := 'events';
    v_ids := v_found;
    v_after := v_resume;
    v_waiting := 0;
  WHEN v_step = 'events' THEN
    IF v_after IS NULL THEN
      v_waiting := 0;
    END IF;

    SELECT page.ids, page.next_after
    INTO v_ids, v_after
    FROM find_erasable(v_selector, v_after) AS page;
  WHEN v_step = 'errors' THEN
    SELECT swept.orphans, swept.next_after
    INTO v_ids, v_after
    FROM redact_errors(v_selector, CAST(v_after AS uuid)) AS swept;
  WHEN v_step = 'failures' THEN
    SELECT swept.held, swept.next_after
    INTO v_held, v_after
    FROM redact_failures(v_selector, CAST(v_after AS uuid)) AS swept;
  WHEN v_step = 'audit' AND v_is_undecided THEN
    -- Redact only whole matches because an entry can commit between these statements.
    v_entries := (find_partial_entries(v_selector ->> 'value', CAST(v_after AS bigint))).entries;
    v_after := redact_audit(
      read_selector(CAST(CAST(p_selector AS jsonb) || '{"partialMatches": "keep"}' AS text)),
      CAST(v_after AS bigint)
    );
  WHEN v_step = 'audit' THEN
    v_after := redact_audit(v_selector, CAST(v_after AS bigint));
  WHEN v_step = 'others' THEN
    SELECT *
    INTO v_refused_rows, v_held_rows, v_sources, v_after
    FROM find_erasable_rows(v_selector, v_after);
  WHEN v_step = 'trimmed' THEN
    SELECT page.ids, page.next_after
    INTO v_ids, v_after
    FROM find_erasable(v_trimmed, v_after) AS page;

    IF cardinality(v_ids) > 0 THEN
      RAISE invalid_parameter_value
      USING MESSAGE = 'the value matches no event as it is, but does without the white space around it, so trim it';
    END IF;
  END CASE;

  IF v_is_undecided THEN
    PERFORM
    FROM select_partial_matches(v_selector ->> 'value', v_ids, v_refused_rows, v_held_rows, v_sources) AS batch
    WHERE num_nonnulls(batch.ids, batch.refused, batch.held, v_entries) > 0;

    IF FOUND THEN
      RAISE invalid_parameter_value
      USING MESSAGE = 'the text is also inside a longer word or address, so review a dry run and set partialMatches to erase or keep';
    END IF;
  END IF;

  IF v_is_untyped THEN
    v_types := add_aggregate_types(v_types, v_ids, v_refused_rows, v_held_rows, v_sources);
  END IF;

  -- Let the check finish so that the error lists all types.
  IF v_is_numeric AND (v_step <> 'check' OR v_after IS NULL)
    AND (SELECT count(name) FROM jsonb_array_elements_text(v_types) AS name) > 1
  THEN
    v_step := 'ambiguous';
    v_positions := NULL;
  ELSIF v_step = 'others' THEN
    v_erased := delete_erasable_rows(v_refused_rows, v_held_rows, v_sources);
    v_undelivered := v_erased;

    IF v_after IS NULL THEN
      PERFORM redact_format1(v_selector, '{}');
      PERFORM redact_destinations(v_selector);
    END IF;
  ELSIF v_step <> 'check' AND cardinality(v_ids) > 0 THEN
    SELECT *
    INTO v_positions, v_blockers
    FROM find_last_blockers(v_ids, v_selector, v_positions);

    IF v_positions IS NULL THEN
      v_free_ids := spare_blockers(lock_erasable(v_ids), v_ids, v_blockers);

      SELECT batch.erased, batch.undelivered, batch.held + cardinality(v_ids) - cardinality(v_free_ids)
      INTO v_erased, v_undelivered, v_held
      FROM erase_events(v_free_ids) AS batch;
    END IF;

    v_is_swept := false;
  END IF;
  v_is_swept := v_is_swept AND v_held = 0;
  v_waiting := v_waiting + v_held;

  IF v_after IS NULL AND v_positions IS NULL AND v_step <> 'ambiguous' THEN
    v_step := CASE
      WHEN v_step = 'check' THEN 'found'
      WHEN v_step = 'errors' THEN 'failures'
      WHEN v_step = 'failures' THEN 'audit'
      WHEN v_step = 'audit' THEN 'others'
      WHEN v_step = 'others' OR v_waiting > 0 THEN 'events'
      WHEN NOT v_is_swept THEN 'errors'
      WHEN v_step = 'events' AND v_state ->> 'erased' = '0' AND v_trimmed <> v_selector THEN 'trimmed'
    END;
    v_is_swept := v_is_swept OR v_step = 'errors';
  END IF;

  UPDATE audit
  SET filter = jsonb_strip_nulls(jsonb_build_object(
    'by', v_selector ->> 'by',
    'erased', CAST(v_state ->> 'erased' AS bigint) + v_erased,
    'undelivered', CAST(v_state ->> 'undelivered' AS bigint) + v_undelivered,
    'waiting', v_waiting,
    'aggregateTypes', v_types,
    'done', v_step IS NULL,
    'next', CASE WHEN v_step IS NOT NULL THEN jsonb_build_object(
      'step', v_step,
      'after', v_after,
      'swept', v_is_swept,
      'fingerprint', v_fingerprint,
      'found', CASE WHEN v_step IN ('check', 'found') THEN v_found END,
      'resume', CASE WHEN v_step IN ('check', 'found') THEN v_resume END,
      'positions', v_positions,
      'batch', CASE WHEN v_positions IS NOT NULL THEN v_ids END
    ) END
  ))
  WHERE id = v_entry.id;

  RETURN erase_progress(p_request);
END $$;

GRANT EXECUTE ON FUNCTION erase(text, text, text, uuid) TO outbox_eraser, outbox_operator;
