-- Floors are low-water marks that let scans skip dead index records while an old snapshot prevents
-- InnoDB from purging them. See renew_floor.sql and raise_key_floors.sql.
ALTER TABLE outbox.destinations ADD COLUMN floor_next_at DATETIME(3), ALGORITHM=INSTANT
//
ALTER TABLE outbox.destinations ADD COLUMN floors_set_at DATETIME(3), ALGORITHM=INSTANT
//
ALTER TABLE outbox.destinations ADD COLUMN floor_period CHAR(36), ALGORITHM=INSTANT
//
CREATE TABLE IF NOT EXISTS outbox.key_floors (
  destination VARCHAR(255) NOT NULL,
  slot        SMALLINT     NOT NULL,
  fingerprint CHAR(64)     NOT NULL,
  seq         BIGINT       NOT NULL,
  PRIMARY KEY (destination, slot)
)
