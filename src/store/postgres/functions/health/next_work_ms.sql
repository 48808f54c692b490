-- Returns the time until a claim may find work: 0 if it may now, and null if no event will become due by itself. A leased event
-- counts as due, and so does one that waits for the rate. Failed and parked events do not count, nor do those of a paused
-- destination. The result allows for the circuit's backoff.
CREATE OR REPLACE FUNCTION next_work_ms()
RETURNS bigint
LANGUAGE sql
SECURITY DEFINER
SET search_path FROM CURRENT
-- claim.sql explains these planner settings.
SET enable_indexscan = on
SET enable_bitmapscan = off
SET enable_sort = off
SET jit = off
AS $$
  WITH clock AS MATERIALIZED (
    SELECT clock_timestamp() AS now
  )
  SELECT CAST(ceil(extract(epoch FROM min(greatest(head.next_at, d.paused_until, clock.now) - clock.now)) * 1000) AS bigint)
  FROM clock
  CROSS JOIN destinations d
  CROSS JOIN (VALUES (false), (true)) AS kind (suspect)
  CROSS JOIN LATERAL (
    SELECT queued.next_at
    FROM queue queued
    WHERE queued.destination = d.name
      AND queued.suspect = kind.suspect
      AND queued.next_at < 'infinity'
    ORDER BY queued.next_at
    LIMIT 1
  ) AS head
  WHERE (d.configured OR d.name = '')
    AND destination_mode(d, clock.now) <> 'paused'
$$;

GRANT EXECUTE ON FUNCTION next_work_ms() TO outbox_monitor;
