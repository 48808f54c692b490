-- Compares one page of receipts with a consumer's inbox, and returns a MissedEventsPage (see
-- src/core/ports/consumer-store.ts) as JSON. ADR 62 defines a missed event.
--
-- p_since is a JSON object that maps each event type to the time from which the consumer must
-- handle it. The page starts at p_from_ms and ends after about p_rows receipts or at p_until_ms.
-- All times are in milliseconds since 1970.
--
-- This function reads the inbox as its definer because the inbox might not exist when the migration
-- grants privileges. The queries don't give the inbox an alias. If the inbox is missing, MySQL's
-- error would name the alias instead of the table.
--
-- FORCE INDEX makes each subquery one lookup regardless of the statistics, whereas NOT EXISTS could
-- become an antijoin that reads the whole table. The condition on attempts is always true. Without
-- it, MySQL could scan the whole covering index instead of the range.
CREATE FUNCTION outbox.find_missed_events(
  p_consumer VARCHAR(255),
  p_since JSON,
  p_from_ms BIGINT,
  p_until_ms BIGINT,
  p_rows INT
)
RETURNS JSON
READS SQL DATA
BEGIN
  DECLARE c_epoch DATETIME(6) DEFAULT '1970-01-01';
  -- Keeps the result below the Data API's limit for a row.
  DECLARE c_max_groups INT DEFAULT 50;

  DECLARE v_from DATETIME(6) DEFAULT c_epoch + INTERVAL p_from_ms * 1000 MICROSECOND;
  DECLARE v_until DATETIME(6) DEFAULT c_epoch + INTERVAL p_until_ms * 1000 MICROSECOND;
  DECLARE v_end_ms, v_first_ms, v_events, v_group_count, v_records BIGINT;
  DECLARE v_groups, v_others JSON;

  -- End the page on a whole millisecond. Positions are in milliseconds, so they can't distinguish
  -- receipts within the same millisecond.
  SELECT COALESCE(TIMESTAMPDIFF(MICROSECOND, c_epoch, MAX(page_end.at)) DIV 1000 + 1, p_until_ms)
  INTO v_end_ms
  FROM (
    SELECT receipt.at
    FROM receipts receipt FORCE INDEX (receipts_at)
    WHERE receipt.at >= v_from
      AND receipt.at < v_until
      AND receipt.attempts >= 0
    ORDER BY receipt.at
    LIMIT p_rows, 1
  ) page_end;
  SET v_until = c_epoch + INTERVAL v_end_ms * 1000 MICROSECOND;

  -- Find the queues of the other declared consumers, as in consumer-queues.ts.
  SELECT COALESCE(JSON_ARRAYAGG(other.name), JSON_ARRAY())
  INTO v_others
  FROM (
    SELECT alias.name
    FROM meta
    CROSS JOIN JSON_TABLE(meta.expected_consumers, '$.consumers[*]' COLUMNS (
      name VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.name'
    )) declared
    JOIN destinations named
      ON named.name = declared.name
      AND (named.target IS NULL OR named.target LIKE 'http%//%')
    JOIN destinations alias
      ON alias.name = named.name
      OR alias.target = named.target AND named.target LIKE 'http%//%/%'
    GROUP BY alias.name
    HAVING NOT MAX(named.name = p_consumer)
  ) other;

  WITH unrecorded AS (
    SELECT
      receipt.event_id,
      receipt.event_type,
      receipt.at,
      CAST(JSON_EXTRACT(p_since, CONCAT('$.', JSON_QUOTE(receipt.event_type))) AS SIGNED) AS since_ms
    FROM receipts receipt FORCE INDEX (receipts_at)
    WHERE receipt.at >= v_from
      AND receipt.at < v_until
      AND receipt.replay_id IS NULL
      AND JSON_CONTAINS_PATH(p_since, 'one', CONCAT('$.', JSON_QUOTE(receipt.event_type)))
      AND 0 = (
        SELECT COUNT(*)
        FROM inbox_events FORCE INDEX (PRIMARY)
        WHERE inbox_events.consumer = p_consumer
          AND inbox_events.event_id = receipt.event_id
      )
  ),
  -- Check an event only at its last receipt, after it has left every queue. Ignore the receipts and
  -- queue rows of replays so that they neither delay nor repeat the check.
  missed AS (
    SELECT /*+ NO_MERGE(unrecorded) */ DISTINCT
      unrecorded.event_id,
      unrecorded.event_type,
      TIMESTAMPDIFF(MICROSECOND, c_epoch, unrecorded.at) DIV 1000 AS left_ms,
      delivery.destination,
      TIMESTAMPDIFF(MICROSECOND, c_epoch, delivery.at) DIV 1000 AS delivered_ms
    FROM unrecorded
    STRAIGHT_JOIN receipts delivery FORCE INDEX (PRIMARY)
      ON delivery.event_id = unrecorded.event_id
    WHERE delivery.outcome = 'delivered'
      AND delivery.replay_id IS NULL
      AND delivery.at >= c_epoch + INTERVAL unrecorded.since_ms * 1000 MICROSECOND
      AND 0 = (
        SELECT COUNT(*)
        FROM queue queued FORCE INDEX (queue_event)
        WHERE queued.event_id = unrecorded.event_id
          AND queued.replay_id IS NULL
      )
      AND 0 = (
        SELECT COUNT(*)
        FROM receipts later FORCE INDEX (PRIMARY)
        WHERE later.event_id = unrecorded.event_id
          AND later.replay_id IS NULL
          AND later.at > unrecorded.at
      )
      -- Ignore an event that a service addressed to another consumer, unless an operator rerouted it
      -- to a destination that this consumer might read.
      AND (
        JSON_CONTAINS(v_others, JSON_QUOTE(delivery.destination))
        AND JSON_CONTAINS(v_others, JSON_QUOTE((
          SELECT event.destination
          FROM events event FORCE INDEX (PRIMARY)
          WHERE event.id = unrecorded.event_id
        )))
      ) IS NOT TRUE
  ),
  earliest_groups AS (
    SELECT
      event_type,
      destination,
      COUNT(DISTINCT event_id) AS events,
      MIN(event_id) AS event_id,
      MIN(delivered_ms) AS from_ms,
      MAX(delivered_ms) + 1 AS until_ms,
      COUNT(*) OVER () AS group_count
    FROM missed
    GROUP BY event_type, destination
    ORDER BY from_ms
    LIMIT c_max_groups
  )
  SELECT
    (SELECT COUNT(DISTINCT event_id) FROM missed),
    (SELECT MIN(left_ms) FROM missed),
    JSON_ARRAYAGG(JSON_OBJECT(
      'eventType', event_type,
      'destination', destination,
      'events', events,
      'eventId', event_id,
      'fromMs', from_ms,
      'untilMs', until_ms
    )),
    COALESCE(MAX(group_count), 0)
  INTO v_events, v_first_ms, v_groups, v_group_count
  FROM earliest_groups;

  SELECT COUNT(*)
  INTO v_records
  FROM (
    SELECT 1
    FROM inbox_events FORCE INDEX (PRIMARY)
    WHERE inbox_events.consumer = p_consumer
    LIMIT 1
  ) first_record;

  RETURN JSON_OBJECT(
    'events', v_events,
    'groups', COALESCE(v_groups, JSON_ARRAY()),
    'isPartial', v_end_ms < p_until_ms OR v_group_count > c_max_groups,
    'isNameUnknown', v_events > 0 AND v_records = 0,
    -- Stay at the first missed event so that it's reported until the inbox records it.
    'nextMs', COALESCE(v_first_ms, v_end_ms),
    'isReadOnly', @@read_only OR @@innodb_read_only OR @@transaction_read_only
  );
END
//
GRANT EXECUTE ON FUNCTION outbox.find_missed_events TO outbox_monitor, outbox_operator
