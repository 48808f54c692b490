-- Columns for shaped records, which destinations use for mapped headers, binary values or
-- tombstones. They're null for other records.
ALTER TABLE outbox.debezium_feed ADD COLUMN record_bytes LONGBLOB, ALGORITHM=INSTANT
//
ALTER TABLE outbox.debezium_feed ADD COLUMN header_1 TEXT, ALGORITHM=INSTANT
//
ALTER TABLE outbox.debezium_feed ADD COLUMN header_2 TEXT, ALGORITHM=INSTANT
//
ALTER TABLE outbox.debezium_feed ADD COLUMN header_3 TEXT, ALGORITHM=INSTANT
//
ALTER TABLE outbox.debezium_feed ADD COLUMN header_4 TEXT, ALGORITHM=INSTANT
//
ALTER TABLE outbox.debezium_feed ADD COLUMN header_5 TEXT, ALGORITHM=INSTANT
//
ALTER TABLE outbox.debezium_feed ADD COLUMN header_6 TEXT, ALGORITHM=INSTANT
//
ALTER TABLE outbox.debezium_feed ADD COLUMN header_7 TEXT, ALGORITHM=INSTANT
//
ALTER TABLE outbox.debezium_feed ADD COLUMN header_8 TEXT, ALGORITHM=INSTANT
