-- The MySQL outbox table for own-table.php. Stop its poller, then adopt the table:
--
--   outbox adopt --table outbox_messages --map ordering_key=customer --pending "status = 'pending'" --mark "status = 'sent'"
CREATE TABLE outbox_messages (
  id         BIGINT UNSIGNED NOT NULL AUTO_INCREMENT PRIMARY KEY,
  event_type VARCHAR(255)    NOT NULL,
  customer   VARCHAR(255)    NOT NULL,
  payload    JSON            NOT NULL,
  status     ENUM('pending', 'sent') NOT NULL DEFAULT 'pending',
  created_at DATETIME(3)     NOT NULL DEFAULT CURRENT_TIMESTAMP(3),
  KEY (status, id)
);
