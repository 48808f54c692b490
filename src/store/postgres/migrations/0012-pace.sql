-- A destination that rejects events is told from one that is unavailable, and all relays share its limits on retries and rate.
ALTER TABLE destinations ADD COLUMN unavailable boolean NOT NULL DEFAULT true;
ALTER TABLE destinations ADD COLUMN recovered_at timestamptz NOT NULL DEFAULT '-infinity';
ALTER TABLE destinations ADD COLUMN rejections integer NOT NULL DEFAULT 0;
ALTER TABLE destinations ADD COLUMN retries_paused_until timestamptz NOT NULL DEFAULT '-infinity';
ALTER TABLE destinations ADD COLUMN max_per_second integer;
ALTER TABLE destinations ADD COLUMN rate_used_until timestamptz NOT NULL DEFAULT '-infinity';
