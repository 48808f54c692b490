-- Floors are low-water marks that let scans skip dead rows while an old snapshot prevents vacuum
-- from removing them. See renew_floors.sql.
ALTER TABLE destinations ADD COLUMN floor_next_at timestamptz NOT NULL DEFAULT '-infinity';
ALTER TABLE destinations ADD COLUMN floor_taken_at timestamptz NOT NULL DEFAULT '-infinity';
ALTER TABLE destinations ADD COLUMN floors_set_at timestamptz;

-- The floors for individual ordering keys. The table is unlogged because losing a floor only makes
-- a scan longer. See raise_key_floors.sql.
CREATE UNLOGGED TABLE key_floors (
  destination  text   COLLATE "C" NOT NULL,
  ordering_key text   COLLATE "C" NOT NULL,
  seq          bigint NOT NULL,
  PRIMARY KEY (destination, ordering_key, seq)
);
