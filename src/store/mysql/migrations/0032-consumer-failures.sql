-- The latest failure of each event at each named consumer. The inbox alone decides whether a
-- failure is still open.
CREATE TABLE outbox.consumer_failures (
  event_id   CHAR(36)     NOT NULL,
  consumer   VARCHAR(255) NOT NULL,
  replay_id  VARCHAR(255) NOT NULL,
  attempts   INT          NOT NULL,
  first_at   DATETIME(6)  NOT NULL,
  last_at    DATETIME(6)  NOT NULL,
  gave_up    BOOLEAN      NOT NULL,
  error_code VARCHAR(255) NOT NULL,
  location   VARCHAR(300),
  message    VARCHAR(1000),
  queue_arn  VARCHAR(255),
  PRIMARY KEY (event_id, consumer, replay_id),
  KEY consumer_failures_consumer (consumer, first_at, event_id)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin
