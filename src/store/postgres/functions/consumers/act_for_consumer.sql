-- Applies an operator's action to one consumer's events, and records it in the audit log. Repeating
-- a recorded p_request has no effect. The audit entry lists the events that changed.
--
-- p_action is consumer-discard, consumer-reopen or consumer-retry. A retry happens in SQS, so it
-- has no events. p_ids is a JSON array, and p_filter describes the operator's selection.
--
-- The function stops at the first event that a handler holds for two seconds, and keeps its
-- earlier changes.
CREATE OR REPLACE FUNCTION act_for_consumer(
  p_action text,
  p_consumer text,
  p_ids text,
  p_filter text,
  p_actor text,
  p_reason text,
  p_request uuid
)
RETURNS void
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path FROM CURRENT
SET lock_timeout = '2s'
SET plan_cache_mode = force_generic_plan
SET enable_seqscan = off
AS $$
DECLARE
  v_is_named boolean := CAST(p_filter AS json) -> 'ids' IS NOT NULL;
  v_id       uuid;
  v_changed  uuid[] := '{}';
BEGIN
  IF p_action NOT IN ('consumer-discard', 'consumer-reopen', 'consumer-retry') THEN
    RAISE EXCEPTION 'unknown action %', p_action USING ERRCODE = 'invalid_parameter_value';
  END IF;
  IF done_before(p_request) IS NOT NULL THEN
    RETURN;
  END IF;

  FOR v_id IN SELECT CAST(json_array_elements_text(CAST(p_ids AS json)) AS uuid) LOOP
    BEGIN
      IF (
        CASE p_action
          WHEN 'consumer-discard' THEN skip_event(p_consumer, CAST(v_id AS text), v_is_named)
          WHEN 'consumer-reopen' THEN reopen_event(p_consumer, CAST(v_id AS text))
        END
      ) THEN
        v_changed := v_changed || v_id;
      END IF;
    EXCEPTION WHEN lock_not_available THEN
      EXIT;
    END;
  END LOOP;

  IF p_action = 'consumer-retry' OR cardinality(v_changed) > 0 THEN
    INSERT INTO audit (actor, action, reason, filter, request, event_ids)
    VALUES (p_actor, p_action, p_reason, CAST(p_filter AS json), p_request, v_changed);
  END IF;
END $$;

GRANT EXECUTE ON FUNCTION act_for_consumer(text, text, text, text, text, text, uuid) TO outbox_operator;
