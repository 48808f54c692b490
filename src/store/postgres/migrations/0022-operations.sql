-- Lets a search find one destination's deliveries without reading other receipts. The condition on
-- attempts is always true. It prevents lookups of a single event from using this index when the
-- statistics are stale.
CREATE INDEX CONCURRENTLY receipts_delivered ON receipts (destination, at) WHERE outcome = 'delivered' AND attempts >= 0;

-- These two indexes add no entries for an event that's delivered without errors. Only a prefix of
-- the error code is indexed because the full code could exceed the size limit for an index entry.
CREATE INDEX CONCURRENTLY receipts_discarded ON receipts (destination, at, event_id) WHERE outcome = 'discarded';
CREATE INDEX CONCURRENTLY receipts_error ON receipts (substr(error_code, 1, 100), at, event_id) WHERE error_code IS NOT NULL;

-- Lets the monitor distinguish a stalled backfill from a slow one.
ALTER TABLE adoption_moves ADD COLUMN progressed_at timestamptz;

-- Digests of the migrated settings, which a relay process compares with its configuration file.
-- Only digests are stored because a URL can contain a token.
ALTER TABLE meta ADD COLUMN setting_digests text;
