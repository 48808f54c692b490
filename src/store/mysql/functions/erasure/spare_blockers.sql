-- Removes from the JSON array p_ids the events that must stay for now, because they block a later event of the same erasure.
-- Relays would otherwise send that event before the erasure reaches it: it may be in flight to another destination, or in a later
-- batch. p_ids becomes NULL if nothing is left.
--
-- An event blocks its key in a queue in which it has failed, was refused or is a suspect. The caller is erase_events(), which
-- holds the destination locks. find_erasable.sql matches a selector in the same way.
--
-- STRAIGHT_JOIN and FORCE INDEX make each join and subquery one lookup for each event, whatever the statistics say.
CREATE PROCEDURE outbox.spare_blockers(INOUT p_ids JSON, p_selector JSON)
READS SQL DATA
BEGIN
  -- This bounds the time for which relays wait.
  DECLARE c_max_followers INT DEFAULT 1000;

  DECLARE v_by VARCHAR(20) DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_selector, '$.by'));
  DECLARE v_value VARCHAR(255) DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_selector, '$.value'));
  DECLARE v_type VARCHAR(255) DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_selector, '$.aggregateType'));
  DECLARE v_spared JSON;

  -- An event that stays may itself be blocked in another queue, so the search repeats.
  REPEAT
    SELECT JSON_ARRAYAGG(blocker.event_id)
    INTO v_spared
    FROM JSON_TABLE(p_ids, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
    STRAIGHT_JOIN queue blocker FORCE INDEX (queue_event)
      ON blocker.event_id = item.id
    WHERE (blocker.failed_at IS NOT NULL OR blocker.tries > 0 OR blocker.crashes > 0)
      AND (
        SELECT 1
        FROM (
          SELECT queued.event_id
          FROM queue queued FORCE INDEX (queue_key)
          WHERE queued.destination = blocker.destination
            AND queued.ordering_key = blocker.ordering_key
            AND queued.seq > blocker.seq
          ORDER BY queued.seq
          LIMIT c_max_followers
        ) follower
        STRAIGHT_JOIN events event FORCE INDEX (PRIMARY)
          ON event.id = follower.event_id
        WHERE CASE
          WHEN event.id MEMBER OF (p_ids) THEN FALSE
          WHEN v_by = 'ids' THEN event.id MEMBER OF (JSON_EXTRACT(p_selector, '$.ids'))
          WHEN v_by = 'aggregateId' THEN event.aggregate_id = v_value AND (v_type IS NULL OR event.aggregate_type = v_type)
          WHEN v_by = 'orderingKey' THEN event.ordering_key = v_value
          ELSE mentions(event.payload, v_value) OR mentions(
            CONCAT_WS(
              CHAR(10 USING utf8mb4),
              event.headers, event.event_type, event.aggregate_type, event.aggregate_id, event.ordering_key, event.idempotency_key
            ),
            v_value
          )
        END
        LIMIT 1
      ) IS NOT NULL;

    SELECT JSON_ARRAYAGG(item.id)
    INTO p_ids
    FROM JSON_TABLE(p_ids, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
    WHERE (item.id MEMBER OF (v_spared)) IS NOT TRUE;
  UNTIL v_spared IS NULL END REPEAT;
END
