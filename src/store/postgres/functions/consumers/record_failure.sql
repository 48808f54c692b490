-- Records that a consumer failed to handle an event. Call it after the handler's rollback.
-- p_failure is a JSON object that's described in docs/guide/plain-sql.md. Returns 1, or 0 if the
-- event's ID isn't one that an outbox can have sent.
--
-- The call is safe to repeat. Consumers call this function from any release of the library, so its
-- signature must never change. It's granted to the roles that can write to the inbox (see
-- derived-grants.ts).
CREATE OR REPLACE FUNCTION record_failure(p_failure text)
RETURNS integer
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path FROM CURRENT
SET lock_timeout = '1s'
AS $$
DECLARE
  -- These codes say nothing about the cause, so each replaces only itself and the codes after it.
  c_vague_codes CONSTANT text[] := ARRAY['PartlyHandled', 'RecordLocked', 'NotTried'];

  v_failure   jsonb := CAST(p_failure AS jsonb);
  v_event_id  text := v_failure ->> 'eventId';
  v_consumer  text := v_failure ->> 'consumer';
  v_replay_id text := COALESCE(v_failure ->> 'replayId', '');
  v_code      text := left(COALESCE(v_failure ->> 'code', 'Error'), 255);
  v_vagueness integer := COALESCE(array_position(c_vague_codes, v_code), 0);
  v_message   text;
BEGIN
  IF (v_event_id IS NOT NULL AND length(v_consumer) BETWEEN 1 AND 255 AND length(v_replay_id) <= 255) IS NOT TRUE THEN
    RAISE invalid_parameter_value
    USING MESSAGE = 'record_failure needs an eventId, a consumer of 1 to 255 characters, and a replayId of at most 255';
  END IF;

  IF v_event_id NOT SIMILAR TO '[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}' THEN
    RETURN 0;
  END IF;

  -- Store the message only while holding the event, so that a late attempt cannot restore text that
  -- an erasure or the cleanup has removed.
  SELECT left(v_failure ->> 'message', 1000)
  INTO v_message
  FROM events
  WHERE id = CAST(v_event_id AS uuid)
  FOR KEY SHARE SKIP LOCKED;

  INSERT INTO consumer_failures AS stored (
    event_id, consumer, replay_id, attempts, first_at, last_at, gave_up, error_code, location, message, queue_arn
  )
  VALUES (
    CAST(v_event_id AS uuid),
    v_consumer,
    v_replay_id,
    COALESCE(CAST(v_failure ->> 'attempt' AS integer), 1),
    now(),
    now(),
    COALESCE(CAST(v_failure ->> 'isLast' AS boolean), false),
    v_code,
    left(v_failure ->> 'location', 300),
    v_message,
    left(v_failure ->> 'queueArn', 255)
  )
  ON CONFLICT (event_id, consumer, replay_id) DO UPDATE
  SET
    attempts = excluded.attempts,
    last_at = excluded.last_at,
    gave_up = excluded.gave_up,
    queue_arn = COALESCE(excluded.queue_arn, stored.queue_arn),
    (error_code, location, message) = (
      SELECT
        CASE WHEN replaces THEN excluded.error_code ELSE stored.error_code END,
        CASE WHEN replaces THEN excluded.location ELSE stored.location END,
        CASE WHEN replaces THEN excluded.message ELSE stored.message END
      FROM (SELECT v_vagueness <= COALESCE(array_position(c_vague_codes, stored.error_code), 0) AS replaces) AS new_error
    );

  RETURN 1;
END $$;
