-- A search finds the deliveries of one destination without reading those of the others. The second condition is always true. It
-- keeps statements that look up one event from choosing this index when the statistics are stale.
CREATE INDEX CONCURRENTLY receipts_delivered ON receipts (destination, at) WHERE outcome = 'delivered' AND attempts >= 0;

-- An ordinary delivery has no entry in these two. A whole error code could exceed the size of an index entry.
CREATE INDEX CONCURRENTLY receipts_discarded ON receipts (destination, at, event_id) WHERE outcome = 'discarded';
CREATE INDEX CONCURRENTLY receipts_error ON receipts (substr(error_code, 1, 100), at, event_id) WHERE error_code IS NOT NULL;

-- The monitor tells a move that has stopped from one that takes long.
ALTER TABLE adoption_moves ADD COLUMN progressed_at timestamptz;

-- A relay process compares its file with these digests. The settings themselves are not stored, because a URL may hold a token.
ALTER TABLE meta ADD COLUMN setting_digests text;
