-- These columns distinguish a destination that's rejecting events from one that's unavailable. They
-- also let all relays share the destination's retry and rate limits.
ALTER TABLE outbox.destinations ADD COLUMN unavailable BOOLEAN NOT NULL DEFAULT TRUE, ALGORITHM=INSTANT
//
ALTER TABLE outbox.destinations ADD COLUMN recovered_at DATETIME(3) NOT NULL DEFAULT '1970-01-01', ALGORITHM=INSTANT
//
ALTER TABLE outbox.destinations ADD COLUMN rejections INT NOT NULL DEFAULT 0, ALGORITHM=INSTANT
//
ALTER TABLE outbox.destinations ADD COLUMN retries_paused_until DATETIME(3) NOT NULL DEFAULT '1970-01-01', ALGORITHM=INSTANT
//
ALTER TABLE outbox.destinations ADD COLUMN max_per_second INT, ALGORITHM=INSTANT
//
ALTER TABLE outbox.destinations ADD COLUMN rate_used_until DATETIME(6) NOT NULL DEFAULT '1970-01-01', ALGORITHM=INSTANT
