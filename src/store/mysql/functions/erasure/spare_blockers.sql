-- Prevents an erasure from causing the delivery of events that it's supposed to erase. A blocker is
-- a queued event that has an ordering key and has failed, had an unsuccessful attempt or is a
-- suspected poison event. Erasing a blocker lets relays send the events behind it, so the blocker
-- must remain while any of those events still has to be erased.
--
-- p_free is a JSON array of the events in the p_ids batch that could be erased now. This procedure
-- removes the blockers that must remain, and sets p_free to NULL if no events are left. A blocker
-- must remain in any of these cases:
--   1. A later event with the same key is in this batch but can't be erased yet, for example
--      because it's leased at another destination.
--   2. find_last_blockers() didn't include it in p_last_blockers.
--   3. An operator rerouted events after find_last_blockers() ran.
--
-- The caller, erase_events(), holds the destination locks. STRAIGHT_JOIN and FORCE INDEX force one
-- lookup per event, regardless of statistics.
CREATE PROCEDURE outbox.spare_blockers(INOUT p_free JSON, p_ids JSON, p_last_blockers JSON)
READS SQL DATA
BEGIN
  DECLARE v_reroutes BIGINT;
  DECLARE v_spared JSON;

  CALL recent_reroutes(v_reroutes);

  -- Repeat until nothing changes because a spared event might be behind a blocker in another queue.
  REPEAT
    WITH staying AS (
      SELECT queued.destination, queued.ordering_key, MAX(queued.seq) AS last_seq
      FROM JSON_TABLE(p_ids, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
      STRAIGHT_JOIN queue queued FORCE INDEX (queue_event)
        ON queued.event_id = item.id
      WHERE NOT item.id MEMBER OF (p_free)
      GROUP BY queued.destination, queued.ordering_key
    )
    SELECT JSON_ARRAYAGG(blocker.event_id)
    INTO v_spared
    FROM JSON_TABLE(p_free, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
    STRAIGHT_JOIN queue blocker FORCE INDEX (queue_event)
      ON blocker.event_id = item.id
    LEFT JOIN staying
      ON staying.destination = blocker.destination
      AND staying.ordering_key = blocker.ordering_key
    WHERE blocker.ordering_key IS NOT NULL
      AND (blocker.failed_at IS NOT NULL OR blocker.tries > 0 OR blocker.crashes > 0)
      AND (
        (CONCAT_WS(' ', blocker.seq, blocker.destination, v_reroutes) MEMBER OF (p_last_blockers)) IS NOT TRUE
        OR staying.last_seq > blocker.seq
      );

    SELECT JSON_ARRAYAGG(item.id)
    INTO p_free
    FROM JSON_TABLE(p_free, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
    WHERE (item.id MEMBER OF (v_spared)) IS NOT TRUE;
  UNTIL v_spared IS NULL END REPEAT;
END
