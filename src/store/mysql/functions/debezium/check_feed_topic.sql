-- Refuses a record for a topic that no destination has, because the connector publishes to whatever topic a record names.
-- It is a trigger so that it also holds for the routines of earlier releases, which cannot be replaced.
--
-- The name of the heartbeat's topic ends with that of the connector, which the database does not know. Such a record must
-- therefore be empty.
CREATE TRIGGER outbox.check_feed_topic BEFORE INSERT ON outbox.debezium_feed FOR EACH ROW
BEGIN
  DECLARE c_heartbeat_prefix VARCHAR(30) DEFAULT '__debezium-heartbeat.';

  DECLARE v_topic VARCHAR(300) DEFAULT CASE
    WHEN LENGTH(NEW.record_value) = 0 THEN REGEXP_REPLACE(NEW.route, '/[0-9a-f]{8}-[01]{12}$', '')
    WHEN NEW.traceparent IS NULL THEN NEW.route
    ELSE LEFT(NEW.route, CHAR_LENGTH(NEW.route) - CHAR_LENGTH('/traced'))
  END;
  DECLARE v_is_allowed BOOLEAN;
  DECLARE v_message VARCHAR(128);

  -- The trigger hand_over found the topic in both of these tables. A deployment waits for open writers between its changes to
  -- the one and the other, so one of them still has the topic, and a service's INSERT never fails here.
  SELECT COUNT(*) > 0
  INTO v_is_allowed
  FROM debezium_destinations settings
  WHERE settings.topic = v_topic;

  IF NOT v_is_allowed THEN
    SELECT COUNT(*) > 0
    INTO v_is_allowed
    FROM destinations destination
    WHERE destination.configured
      AND destination.target = CONCAT('debezium:', v_topic);
  END IF;

  IF NOT v_is_allowed THEN
    SET v_is_allowed = LEFT(v_topic, CHAR_LENGTH(c_heartbeat_prefix)) = c_heartbeat_prefix
      AND NEW.record_value = '{}'
      AND COALESCE(NEW.record_key, NEW.content_type, NEW.event_id, NEW.event_type, NEW.traceparent) IS NULL;
  END IF;

  IF v_is_allowed IS NOT TRUE THEN
    -- MySQL allows no message longer than 128 characters.
    SET v_message = CONCAT(
      'no Debezium destination has the topic "', LEFT(COALESCE(v_topic, ''), 45), '": run the migration with this configuration'
    );
    SIGNAL SQLSTATE '55000' SET MESSAGE_TEXT = v_message;
  END IF;
END
