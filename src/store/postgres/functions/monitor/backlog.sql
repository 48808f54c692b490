-- Counts the undelivered events of each destination in one read of the queues. The destination '' holds events without a route.
-- oldest_due_ms is the age of the oldest event that is due and neither failed nor acknowledged, or null if there is none.
CREATE OR REPLACE FUNCTION backlog()
RETURNS TABLE (
  destination text, configured boolean, target text, paused_ms bigint, error_code text, error text, oldest_due_ms bigint,
  due bigint, scheduled bigint, retrying bigint, suspected bigint, acknowledged bigint, failed bigint, oldest_failed_ms bigint,
  blocked_keys bigint
)
LANGUAGE sql
STABLE
SECURITY DEFINER
SET search_path FROM CURRENT
AS $$
  -- MATERIALIZED reads the clock once, not for each row.
  WITH clock AS MATERIALIZED (
    SELECT clock_timestamp() AS now
  ),
  counts AS (
    SELECT
      x.destination,
      min(x.due_at) FILTER (WHERE x.failed_at IS NULL AND x.due_at <= t.now AND NOT x.acknowledged) AS oldest_due,
      count(*) FILTER (WHERE x.failed_at IS NULL AND x.due_at <= t.now AND NOT x.acknowledged) AS due,
      count(*) FILTER (WHERE x.failed_at IS NULL AND x.due_at > t.now) AS scheduled,
      count(*) FILTER (WHERE x.failed_at IS NULL AND x.tries > 0) AS retrying,
      count(*) FILTER (WHERE x.crashes > 2 AND NOT x.acknowledged) AS suspected,
      count(*) FILTER (WHERE x.acknowledged) AS acknowledged,
      count(x.failed_at) FILTER (WHERE NOT x.acknowledged) AS failed,
      min(x.failed_at) FILTER (WHERE NOT x.acknowledged) AS oldest_failed,
      count(DISTINCT x.ordering_key) FILTER (WHERE x.failed_at IS NOT NULL) AS blocked_keys
    FROM queue x
    CROSS JOIN clock t
    GROUP BY x.destination
  )
  SELECT
    COALESCE(d.name, q.destination),
    COALESCE(d.configured, false),
    d.target,
    -- After a `send` or an inconclusive probe, paused_until is -infinity, which cannot be subtracted.
    CASE WHEN d.failures > 0 THEN CAST(extract(epoch FROM greatest(d.paused_until, n.now) - n.now) * 1000 AS bigint) END,
    CASE WHEN d.failures > 0 THEN d.error_code END,
    CASE WHEN d.failures > 0 THEN d.error END,
    CAST(extract(epoch FROM n.now - q.oldest_due) * 1000 AS bigint),
    COALESCE(q.due, 0),
    COALESCE(q.scheduled, 0),
    COALESCE(q.retrying, 0),
    COALESCE(q.suspected, 0),
    COALESCE(q.acknowledged, 0),
    COALESCE(q.failed, 0),
    CAST(extract(epoch FROM n.now - q.oldest_failed) * 1000 AS bigint),
    COALESCE(q.blocked_keys, 0)
  FROM destinations d
  FULL JOIN counts q ON q.destination = d.name
  CROSS JOIN clock n
  WHERE d.configured OR q.destination IS NOT NULL
  ORDER BY 1
$$;
