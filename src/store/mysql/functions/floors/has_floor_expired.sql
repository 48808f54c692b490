-- Tells whether a low-water mark that was set at p_set_at must be renewed. Its lifetime bounds the delay of an event that appears
-- below it.
CREATE FUNCTION outbox.has_floor_expired(p_set_at DATETIME(3))
RETURNS BOOLEAN
READS SQL DATA
BEGIN
  DECLARE c_life_seconds INT DEFAULT 3;
  -- A call that waited for a lock still has the time of its start. A greater lead means that the clock was set back.
  DECLARE c_max_lead_seconds INT DEFAULT 1;

  RETURN UTC_TIMESTAMP(3) >= p_set_at + INTERVAL c_life_seconds SECOND
    OR UTC_TIMESTAMP(3) < p_set_at - INTERVAL c_max_lead_seconds SECOND;
END
