-- Keeps an erasure from causing the delivery of one of its own events. A blocker is a queued event with an ordering key that has
-- failed, was rejected or is a suspected poison event. Erasing it lets relays send the events behind it, so it must stay while
-- any of those is still to be erased.
--
-- The JSON array p_free lists the events of the batch p_ids that could be erased now. This removes the blockers that must stay,
-- and sets it to NULL if nothing is left. A blocker stays if an event of this batch stays behind it, for example one that is in
-- flight to another destination. It also stays unless find_last_blockers() has listed it in p_last_blockers, and no events have
-- been rerouted since.
--
-- The caller is erase_events(), which holds the destination locks.
--
-- STRAIGHT_JOIN and FORCE INDEX make each join one lookup for each event, whatever the statistics say.
CREATE PROCEDURE outbox.spare_blockers(INOUT p_free JSON, p_ids JSON, p_last_blockers JSON)
READS SQL DATA
BEGIN
  DECLARE v_reroutes BIGINT;
  DECLARE v_spared JSON;

  CALL recent_reroutes(v_reroutes);

  -- An event that stays may itself be blocked in another queue, so the search repeats.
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
