-- Stores each consumer's position in the search for missed events. If two monitors overlap, the
-- last one wins. That can repeat a page, but neither monitor's position is past a missed event.
CREATE OR REPLACE FUNCTION move_consumer_scan(p_positions text)
RETURNS boolean
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path FROM CURRENT
AS $$
BEGIN
  INSERT INTO event_scan (consumer_positions)
  VALUES (p_positions)
  ON CONFLICT (one) DO UPDATE
  SET consumer_positions = excluded.consumer_positions;

  RETURN true;
END $$;

GRANT EXECUTE ON FUNCTION move_consumer_scan(text) TO outbox_monitor;
