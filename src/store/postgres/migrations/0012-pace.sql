-- These columns distinguish a destination that's rejecting events from one that's unavailable. They
-- also let all relays share the destination's retry and rate limits.
ALTER TABLE destinations ADD COLUMN unavailable boolean NOT NULL DEFAULT true;
ALTER TABLE destinations ADD COLUMN recovered_at timestamptz NOT NULL DEFAULT '-infinity';
ALTER TABLE destinations ADD COLUMN rejections integer NOT NULL DEFAULT 0;
ALTER TABLE destinations ADD COLUMN retries_paused_until timestamptz NOT NULL DEFAULT '-infinity';
ALTER TABLE destinations ADD COLUMN max_per_second integer;
ALTER TABLE destinations ADD COLUMN rate_used_until timestamptz NOT NULL DEFAULT '-infinity';
