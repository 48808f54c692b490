-- Returns whether a floor (see renew_floor.sql) that was set at p_set_at must be renewed. A floor's
-- short lifetime limits the delay for an event that appears below it.
CREATE FUNCTION outbox.has_floor_expired(p_set_at DATETIME(3))
RETURNS BOOLEAN
READS SQL DATA
BEGIN
  DECLARE c_life_seconds INT DEFAULT 3;
  -- A call that waited for a lock still sees its start time, so p_set_at can be slightly in the
  -- future. If it's further ahead than this, assume that the clock moved backward.
  DECLARE c_max_lead_seconds INT DEFAULT 1;

  RETURN UTC_TIMESTAMP(3) >= p_set_at + INTERVAL c_life_seconds SECOND
    OR UTC_TIMESTAMP(3) < p_set_at - INTERVAL c_max_lead_seconds SECOND;
END
