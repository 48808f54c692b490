-- Stores each consumer's position in the search for missed events. If two monitors overlap, the
-- last one wins. That can repeat a page, but neither monitor's position is past a missed event.
CREATE FUNCTION outbox.move_consumer_scan(p_positions TEXT)
RETURNS BOOLEAN
MODIFIES SQL DATA
BEGIN
  INSERT INTO event_scan (consumer_positions)
  VALUES (p_positions)
  ON DUPLICATE KEY UPDATE consumer_positions = p_positions;

  RETURN TRUE;
END
//
GRANT EXECUTE ON FUNCTION outbox.move_consumer_scan TO outbox_monitor
