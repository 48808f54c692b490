-- Lets a search find one destination's delivered or discarded events without reading other
-- receipts.
ALTER TABLE outbox.receipts ADD KEY receipts_outcome (outcome, destination, at), ALGORITHM=INPLACE, LOCK=NONE
//
-- Supports searches by error code. Only a prefix is indexed because the full code could exceed the
-- size limit for an index entry.
ALTER TABLE outbox.receipts ADD KEY receipts_error (error_code(100), at), ALGORITHM=INPLACE, LOCK=NONE
//
-- Lets the monitor distinguish a stalled backfill from a slow one.
ALTER TABLE outbox.adoption_moves ADD COLUMN progressed_at DATETIME(3), ALGORITHM=INSTANT
//
-- Digests of the migrated settings, which a relay process compares with its configuration file.
-- Only digests are stored because a URL can contain a token.
ALTER TABLE outbox.meta ADD COLUMN setting_digests MEDIUMTEXT, ALGORITHM=INSTANT
