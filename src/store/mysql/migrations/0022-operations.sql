-- A search finds the deliveries or discards of one destination without reading other receipts.
ALTER TABLE outbox.receipts ADD KEY receipts_outcome (outcome, destination, at), ALGORITHM=INPLACE, LOCK=NONE
//
-- The same holds for an error code. A whole one could exceed the size of an index entry.
ALTER TABLE outbox.receipts ADD KEY receipts_error (error_code(100), at), ALGORITHM=INPLACE, LOCK=NONE
//
-- The monitor tells a move that has stopped from one that takes long.
ALTER TABLE outbox.adoption_moves ADD COLUMN progressed_at DATETIME(3), ALGORITHM=INSTANT
//
-- A relay process compares its file with these digests. The settings themselves are not stored, because a URL may hold a token.
ALTER TABLE outbox.meta ADD COLUMN setting_digests MEDIUMTEXT, ALGORITHM=INSTANT
