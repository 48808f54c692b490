-- A destination that rejects events is told from one that is unavailable, and all relays share its limits on retries and rate.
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
