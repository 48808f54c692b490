-- While an old snapshot keeps the rows of delivered events, scans start at a floor. See functions/renew_floors.sql.
ALTER TABLE destinations ADD COLUMN floor_next_at timestamptz NOT NULL DEFAULT '-infinity';
ALTER TABLE destinations ADD COLUMN floor_taken_at timestamptz NOT NULL DEFAULT '-infinity';
ALTER TABLE destinations ADD COLUMN floors_set_at timestamptz;

-- Any row may be lost at any time, so the table needs no log. See functions/raise_key_floors.sql.
CREATE UNLOGGED TABLE key_floors (
  destination  text   COLLATE "C" NOT NULL,
  ordering_key text   COLLATE "C" NOT NULL,
  seq          bigint NOT NULL,
  PRIMARY KEY (destination, ordering_key, seq)
);
