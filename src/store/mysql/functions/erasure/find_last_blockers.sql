-- Finds the blockers in the p_ids batch that have no matching event from another batch queued
-- behind them. Erasing a blocker unblocks its ordering key, so it must be erased after the key's
-- other matches, or a relay would send them. For the definition of a blocker, see
-- spare_blockers.sql. Events are matched the same way as in find_erasable.sql.
--
-- p_found receives one string per blocker found, made up of its seq, its destination and the result
-- of recent_reroutes().
--
-- A key can have any number of events, so the search might take multiple calls with the same p_ids.
-- p_positions is the cursor. For each blocker, it stores the seq up to which no match was found.
-- Specify NULL for the first call. When it's NULL again, p_found is complete.
--
-- A rerouted event keeps its seq, so it can arrive in a range that was already searched. The search
-- therefore includes the key's unrouted events, and it restarts if an operator reroutes any events.
--
-- erase_step() calls this procedure before locking the destinations so that relays don't wait for
-- it. STRAIGHT_JOIN and FORCE INDEX force one lookup per event, regardless of statistics.
CREATE PROCEDURE outbox.find_last_blockers(p_ids JSON, p_selector JSON, INOUT p_positions JSON, OUT p_found JSON)
READS SQL DATA
BEGIN
  DECLARE c_page_events INT DEFAULT 250;
  DECLARE c_unrouted VARCHAR(255) DEFAULT '';
  -- Stop reading pages at this time, which is well within the Data API's timeout even with large
  -- payloads.
  DECLARE c_until DATETIME(6) DEFAULT UTC_TIMESTAMP(6) + INTERVAL 1 SECOND;

  DECLARE v_by VARCHAR(20) DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_selector, '$.by'));
  DECLARE v_value VARCHAR(255) DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_selector, '$.value'));
  DECLARE v_spellings JSON DEFAULT spellings(v_value);
  DECLARE v_type VARCHAR(255) DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_selector, '$.aggregateType'));
  DECLARE v_is_whole BOOLEAN DEFAULT JSON_VALUE(p_selector, '$.partialMatches') <=> 'keep';
  DECLARE v_destination, v_key VARCHAR(255);
  DECLARE v_name TEXT;
  DECLARE v_page JSON;
  DECLARE v_reroutes, v_seq, v_position, v_page_end, v_match BIGINT;
  DECLARE v_is_first BOOLEAN;
  DECLARE blockers CURSOR FOR
    SELECT blocker.destination, blocker.ordering_key, blocker.seq, ROW_NUMBER() OVER same_key = 1
    FROM JSON_TABLE(p_ids, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
    STRAIGHT_JOIN queue blocker FORCE INDEX (queue_event)
      ON blocker.event_id = item.id
    WHERE blocker.ordering_key IS NOT NULL
      AND (blocker.failed_at IS NOT NULL OR blocker.tries > 0 OR blocker.crashes > 0)
    WINDOW same_key AS (PARTITION BY blocker.destination, blocker.ordering_key ORDER BY blocker.seq)
    ORDER BY blocker.destination, blocker.ordering_key, blocker.seq;

  SET p_found = JSON_ARRAY();

  CALL recent_reroutes(v_reroutes);
  IF NOT JSON_VALUE(p_positions, '$.reroutes' RETURNING SIGNED) <=> v_reroutes THEN
    SET p_positions = NULL;
  END IF;

  OPEN blockers;
  each_blocker: LOOP
    BEGIN
      DECLARE CONTINUE HANDLER FOR NOT FOUND SET v_seq = NULL;

      FETCH blockers INTO v_destination, v_key, v_seq, v_is_first;
    END;
    IF v_seq IS NULL THEN
      SET p_positions = NULL;
      LEAVE each_blocker;
    END IF;

    SET v_name = CONCAT(v_seq, ' ', v_destination);
    -- Skip the range that was already searched for an earlier blocker with the same key.
    SET v_position = GREATEST(
      v_seq,
      COALESCE(CAST(JSON_EXTRACT(p_positions, CONCAT('$.', JSON_QUOTE(v_name))) AS SIGNED), v_seq),
      IF(v_is_first, v_seq, v_position)
    );

    LOOP
      SELECT JSON_ARRAYAGG(JSON_ARRAY(page.seq, page.event_id)), MAX(page.seq)
      INTO v_page, v_page_end
      FROM (
        (
          SELECT follower.seq, follower.event_id
          FROM queue follower FORCE INDEX (queue_key)
          WHERE follower.destination = v_destination
            AND follower.ordering_key = v_key
            AND follower.seq > v_position
          ORDER BY follower.seq
          LIMIT c_page_events
        )
        UNION ALL
        (
          SELECT follower.seq, follower.event_id
          FROM queue follower FORCE INDEX (queue_key)
          WHERE follower.destination = c_unrouted
            AND follower.ordering_key = v_key
            AND follower.seq > v_position
          ORDER BY follower.seq
          LIMIT c_page_events
        )
        ORDER BY seq
        LIMIT c_page_events
      ) page;

      -- Add the blocker to p_found if the search reached the key's last event without a match. An
      -- erasure by ID has only one batch, so its blockers are always added.
      IF v_page_end IS NULL OR v_by = 'ids' THEN
        SET p_found = JSON_ARRAY_APPEND(p_found, '$', CONCAT_WS(' ', v_name, v_reroutes));
        ITERATE each_blocker;
      END IF;

      SELECT MIN(first_match.seq)
      INTO v_match
      FROM (
        SELECT follower.seq
        FROM JSON_TABLE(v_page, '$[*]' COLUMNS (
          seq BIGINT PATH '$[0]',
          event_id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$[1]'
        )) follower
        STRAIGHT_JOIN events event FORCE INDEX (PRIMARY)
          ON event.id = follower.event_id
        WHERE NOT event.id MEMBER OF (p_ids)
          AND CASE v_by
            WHEN 'aggregateId' THEN
              event.aggregate_id MEMBER OF (v_spellings) AND (v_type IS NULL OR event.aggregate_type = v_type)
            WHEN 'orderingKey' THEN event.ordering_key MEMBER OF (v_spellings)
            ELSE contains_text(event.payload, v_value, v_is_whole) OR contains_text(
              CONCAT_WS(
                CHAR(10 USING utf8mb4),
                event.headers, event.event_type, event.aggregate_type, event.aggregate_id, event.ordering_key,
                event.idempotency_key
              ),
              v_value,
              v_is_whole
            )
          END
        ORDER BY follower.seq
        LIMIT 1
      ) first_match;

      -- Any match omits this blocker from p_found. If the match is further ahead, first move the
      -- cursor to just before it so that later calls find it immediately. The time limit is
      -- checked only after the cursor advances, so the search finishes even if every call is slow.
      IF v_match = v_position + 1 THEN
        ITERATE each_blocker;
      END IF;
      SET v_position = COALESCE(v_match - 1, v_page_end);
      SET p_positions = JSON_MERGE_PATCH(COALESCE(p_positions, '{}'), JSON_OBJECT(v_name, v_position, 'reroutes', v_reroutes));
      IF UTC_TIMESTAMP(6) > c_until THEN
        LEAVE each_blocker;
      END IF;
    END LOOP;
  END LOOP;
END
