-- Counts each destination's undelivered events in a single scan of the queue. Unrouted events are
-- listed under the destination ''. oldest_due_ms is the age of the oldest due event that isn't
-- failed or acknowledged, or null if there is none.
--
-- To prevent timeouts, the counts cover only about the first 2,000,000 queue rows. The values that
-- alarms depend on come from indexes, so they're correct for a backlog of any size. These are the
-- ages and whether any due, failed or suspected events exist.
CREATE OR REPLACE VIEW outbox.backlog AS
WITH counts AS (
  SELECT
    q.destination,
    COUNT(IF(q.failed_at IS NULL AND q.due_at <= UTC_TIMESTAMP(3) AND NOT q.acknowledged, 1, NULL)) AS due,
    COUNT(IF(q.failed_at IS NULL AND q.due_at > UTC_TIMESTAMP(3), 1, NULL)) AS scheduled,
    COUNT(IF(q.failed_at IS NULL AND q.tries > 0, 1, NULL)) AS retrying,
    COUNT(IF(q.acknowledged, 1, NULL)) AS acknowledged,
    COUNT(IF(q.acknowledged, NULL, q.failed_at)) AS failed
  -- Limit the scan by seq because MySQL would copy a derived table with a LIMIT to disk.
  FROM outbox.queue q FORCE INDEX (PRIMARY)
  WHERE q.seq <= COALESCE(
    (SELECT seq FROM outbox.queue FORCE INDEX (PRIMARY) ORDER BY seq LIMIT 1 OFFSET 1999999),
    (SELECT MAX(seq) FROM outbox.queue)
  )
  GROUP BY q.destination
),
-- Count blocked keys separately because a DISTINCT in the counts above would sort every queued
-- event on disk.
blocked AS (
  SELECT q.destination, COUNT(DISTINCT q.ordering_key) AS blocked_keys
  FROM (SELECT destination, ordering_key FROM outbox.queue FORCE INDEX (queue_failed) WHERE failed_at IS NOT NULL LIMIT 2000000) q
  WHERE q.ordering_key IS NOT NULL
  GROUP BY q.destination
),
-- The next two queries use a loose index scan, which takes one lookup per destination.
oldest_waiting AS (
  SELECT destination, MIN(due_at) AS due_at
  FROM outbox.queue FORCE INDEX (queue_age)
  WHERE acknowledged = FALSE
    AND failed_at IS NULL
  GROUP BY destination
),
oldest_failed AS (
  SELECT destination, MIN(failed_at) AS failed_at
  FROM outbox.queue FORCE INDEX (queue_age)
  WHERE acknowledged = FALSE
  GROUP BY destination
)
SELECT
  known.name AS destination,
  COALESCE(d.configured, FALSE) AS configured,
  d.target,
  d.paused_ms,
  IF(d.mode <> 'up', d.error_code, NULL) AS error_code,
  IF(d.mode <> 'up', d.error, NULL) AS error,
  TIMESTAMPDIFF(MICROSECOND, oldest_due.due_at, UTC_TIMESTAMP(3)) DIV 1000 AS oldest_due_ms,
  GREATEST(COALESCE(counts.due, 0), oldest_due.due_at IS NOT NULL) AS due,
  COALESCE(counts.scheduled, 0) AS scheduled,
  COALESCE(counts.retrying, 0) AS retrying,
  (
    SELECT COUNT(*)
    FROM outbox.queue q FORCE INDEX (queue_next)
    WHERE q.destination = known.name
      AND q.suspect = TRUE
      AND q.crashes > 2
      AND NOT q.acknowledged
  ) AS suspected,
  COALESCE(counts.acknowledged, 0) AS acknowledged,
  GREATEST(COALESCE(counts.failed, 0), oldest_failed.failed_at IS NOT NULL) AS failed,
  TIMESTAMPDIFF(MICROSECOND, oldest_failed.failed_at, UTC_TIMESTAMP(3)) DIV 1000 AS oldest_failed_ms,
  COALESCE(blocked.blocked_keys, 0) AS blocked_keys
-- Combine the names using UNION because MySQL doesn't support FULL JOIN.
FROM (
  SELECT name FROM outbox.destinations
  UNION
  SELECT destination FROM counts
  UNION
  SELECT destination FROM oldest_failed
) known
LEFT JOIN (
  SELECT
    name, configured, target, error_code, error,
    outbox.backoff_left_ms(failures, paused_until, error_code) AS paused_ms,
    outbox.destination_mode(failures, paused_until, error_code) AS mode
  FROM outbox.destinations
) d ON d.name = known.name
LEFT JOIN counts ON counts.destination = known.name
LEFT JOIN blocked ON blocked.destination = known.name
LEFT JOIN oldest_waiting oldest_due ON oldest_due.destination = known.name AND oldest_due.due_at <= UTC_TIMESTAMP(3)
LEFT JOIN oldest_failed ON oldest_failed.destination = known.name
WHERE d.configured OR counts.destination IS NOT NULL OR oldest_failed.destination IS NOT NULL
ORDER BY known.name
