-- Rejects a record unless its topic belongs to a destination. The connector would otherwise publish
-- to any topic that a record specifies. This check is a trigger so that it also applies to routines
-- from earlier releases, which can't be replaced.
--
-- The heartbeat topic is an exception because it ends with the connector's name, which the database
-- doesn't know. Heartbeat records must therefore be empty.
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

  -- Accept a topic from either table so that a service's INSERT never fails here. The hand_over
  -- trigger found the topic in both. A deployment waits for open write transactions between
  -- changing one table and the other, so at least one still has the topic.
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
    -- Truncate the topic because MySQL limits the message to 128 characters.
    SET v_message = CONCAT(
      'no Debezium destination has the topic "', LEFT(COALESCE(v_topic, ''), 45), '": run the migration with this configuration'
    );
    SIGNAL SQLSTATE '55000' SET MESSAGE_TEXT = v_message;
  END IF;
END
