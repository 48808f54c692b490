-- Waits until something is due for p_destinations (JSON list), p_wait_ms at most, and looks 40 times a second. A relay calls it before it
-- claims: claim() has one snapshot, so it cannot wait itself. It holds no lock, and no snapshot: see COMMIT.
CREATE PROCEDURE outbox.wait(p_destinations LONGTEXT, p_wait_ms INT) MODIFIES SQL DATA
BEGIN
  DECLARE v_end DATETIME(3) DEFAULT SYSDATE(3) + INTERVAL p_wait_ms * 1000 MICROSECOND;
  DECLARE v_due INT;
  REPEAT
    COMMIT;
    SELECT COUNT(*) INTO v_due FROM destinations d
     WHERE (d.name = '' OR d.name MEMBER OF (p_destinations) AND d.paused_until <= UTC_TIMESTAMP(3))
       AND (SELECT q.bytes FROM queue q FORCE INDEX (queue_next)
             WHERE q.destination = d.name AND q.suspect IN (FALSE, TRUE) AND q.next_at <= UTC_TIMESTAMP(3) LIMIT 1) IS NOT NULL;
  UNTIL v_due > 0 OR SYSDATE(3) >= v_end OR SLEEP(0.025) END REPEAT;
END
//
GRANT EXECUTE ON PROCEDURE outbox.wait TO outbox_relay
