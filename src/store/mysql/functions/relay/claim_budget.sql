-- Calculates how many events a claim can take from one destination, and how many of them can be
-- retries. p_rows is the claim's remaining capacity. For p_limits, see claim.sql. The maxRows limit
-- applies only if p_is_ordinary is true, which excludes probes and suspects. The caller lets probes
-- exceed the results.
--
-- maxPerSecond is a token bucket shared by all relays. Each claimed event advances rate_used_until
-- by 1 / maxPerSecond seconds. A claim can take events until that time is more than
-- c_rate_advance_ms in the future, so capacity isn't wasted between claims.
--
-- p_used_ahead_us is how far rate_used_until is in the future, and p_from is the queue's floor (see
-- renew_floor.sql). The caller must hold the destination lock.
CREATE PROCEDURE outbox.claim_budget(
  p_destination VARCHAR(255),
  p_from DATETIME(3),
  p_used_ahead_us BIGINT,
  p_rows INT,
  p_limits JSON,
  p_is_ordinary BOOLEAN,
  OUT p_max_rows INT,
  OUT p_max_retries INT
)
READS SQL DATA
BEGIN
  DECLARE c_rate_advance_ms INT DEFAULT 150;
  DECLARE c_retry_share DECIMAL(3, 2) DEFAULT 0.25;

  DECLARE v_max_per_second INT DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_limits, '$.maxPerSecond'));
  DECLARE v_wanted_rows INT DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_limits, '$.maxRows'));

  SET p_max_rows = IF(p_is_ordinary AND v_wanted_rows < p_rows, v_wanted_rows, p_rows);
  SET p_max_retries = COALESCE(JSON_UNQUOTE(JSON_EXTRACT(p_limits, '$.maxRetries')), p_rows);

  IF v_max_per_second IS NOT NULL THEN
    SET p_max_rows = LEAST(p_max_rows, 1 + FLOOR(v_max_per_second * (c_rate_advance_ms * 1000 - p_used_ahead_us) / 1000000));

    -- While first attempts are due, limit retries to a share of the rate. Random rounding preserves
    -- that share on average, even if each claim takes only one event.
    SELECT IF(
      first_due_at(p_destination, 0, p_from) IS NULL,
      p_max_retries,
      LEAST(p_max_retries, FLOOR(p_max_rows * c_retry_share + RAND()))
    )
    INTO p_max_retries;
  END IF;
END
