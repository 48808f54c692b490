-- Counts the undelivered events of each destination in one read of the queues. The destination '' holds events without a route.
-- oldest_due_ms is the age of the oldest event that is due and neither failed nor acknowledged, or NULL if there is none.
CREATE OR REPLACE VIEW outbox.backlog AS
WITH counts AS (
  SELECT
    q.destination,
    MIN(IF(q.failed_at IS NULL AND q.due_at <= UTC_TIMESTAMP(3) AND NOT q.acknowledged, q.due_at, NULL)) AS oldest_due,
    COUNT(IF(q.failed_at IS NULL AND q.due_at <= UTC_TIMESTAMP(3) AND NOT q.acknowledged, 1, NULL)) AS due,
    COUNT(IF(q.failed_at IS NULL AND q.due_at > UTC_TIMESTAMP(3), 1, NULL)) AS scheduled,
    COUNT(IF(q.failed_at IS NULL AND q.tries > 0, 1, NULL)) AS retrying,
    COUNT(IF(q.crashes > 2 AND NOT q.acknowledged, 1, NULL)) AS suspected,
    COUNT(IF(q.acknowledged, 1, NULL)) AS acknowledged,
    COUNT(IF(q.acknowledged, NULL, q.failed_at)) AS failed,
    MIN(IF(q.acknowledged, NULL, q.failed_at)) AS oldest_failed,
    COUNT(DISTINCT IF(q.failed_at IS NULL, NULL, q.ordering_key)) AS blocked_keys
  FROM outbox.queue q
  GROUP BY q.destination
)
SELECT
  known.name AS destination,
  COALESCE(d.configured, FALSE) AS configured,
  d.target,
  IF(d.failures > 0, GREATEST(0, TIMESTAMPDIFF(MICROSECOND, UTC_TIMESTAMP(3), d.paused_until) DIV 1000), NULL) AS paused_ms,
  IF(d.failures > 0, d.error_code, NULL) AS error_code,
  IF(d.failures > 0, d.error, NULL) AS error,
  TIMESTAMPDIFF(MICROSECOND, counts.oldest_due, UTC_TIMESTAMP(3)) DIV 1000 AS oldest_due_ms,
  COALESCE(counts.due, 0) AS due,
  COALESCE(counts.scheduled, 0) AS scheduled,
  COALESCE(counts.retrying, 0) AS retrying,
  COALESCE(counts.suspected, 0) AS suspected,
  COALESCE(counts.acknowledged, 0) AS acknowledged,
  COALESCE(counts.failed, 0) AS failed,
  TIMESTAMPDIFF(MICROSECOND, counts.oldest_failed, UTC_TIMESTAMP(3)) DIV 1000 AS oldest_failed_ms,
  COALESCE(counts.blocked_keys, 0) AS blocked_keys
-- MySQL has no FULL JOIN.
FROM (
  SELECT name FROM outbox.destinations
  UNION
  SELECT destination FROM counts
) known
LEFT JOIN outbox.destinations d ON d.name = known.name
LEFT JOIN counts ON counts.destination = known.name
WHERE d.configured OR counts.destination IS NOT NULL
ORDER BY known.name
