-- Finds the blockers among the JSON array p_ids behind which no event of another batch of the erasure waits. p_found becomes an
-- array with the seq and the destination of each, or NULL. spare_blockers.sql says what a blocker is. find_erasable.sql matches a
-- selector in the same way.
--
-- This may read every event behind a blocker, so erase_events() calls it before it takes the locks for which relays wait.
-- STRAIGHT_JOIN and FORCE INDEX make each join and subquery one lookup for each event, whatever the statistics say.
CREATE PROCEDURE outbox.find_last_blockers(p_ids JSON, p_selector JSON, OUT p_found JSON)
READS SQL DATA
BEGIN
  DECLARE v_by VARCHAR(20) DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_selector, '$.by'));
  DECLARE v_value VARCHAR(255) DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_selector, '$.value'));
  DECLARE v_spellings JSON DEFAULT spellings(v_value);
  DECLARE v_type VARCHAR(255) DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_selector, '$.aggregateType'));

  SELECT JSON_ARRAYAGG(CONCAT(blocker.seq, ' ', blocker.destination))
  INTO p_found
  FROM JSON_TABLE(p_ids, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
  STRAIGHT_JOIN queue blocker FORCE INDEX (queue_event)
    ON blocker.event_id = item.id
  WHERE (blocker.failed_at IS NOT NULL OR blocker.tries > 0 OR blocker.crashes > 0)
    AND (
      SELECT 1
      FROM queue follower FORCE INDEX (queue_key)
      STRAIGHT_JOIN events event FORCE INDEX (PRIMARY)
        ON event.id = follower.event_id
      WHERE follower.destination = blocker.destination
        AND follower.ordering_key = blocker.ordering_key
        AND follower.seq > blocker.seq
        AND CASE v_by
          WHEN 'ids' THEN event.id MEMBER OF (JSON_EXTRACT(p_selector, '$.ids'))
          WHEN 'aggregateId' THEN event.aggregate_id MEMBER OF (v_spellings) AND (v_type IS NULL OR event.aggregate_type = v_type)
          WHEN 'orderingKey' THEN event.ordering_key MEMBER OF (v_spellings)
          ELSE mentions(event.payload, v_value) OR mentions(
            CONCAT_WS(
              CHAR(10 USING utf8mb4),
              event.headers, event.event_type, event.aggregate_type, event.aggregate_id, event.ordering_key, event.idempotency_key
            ),
            v_value
          )
        END
        AND NOT event.id MEMBER OF (p_ids)
      LIMIT 1
    ) IS NULL;
END
