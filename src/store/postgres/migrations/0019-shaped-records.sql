-- Columns for shaped records, which destinations use for mapped headers, binary values or
-- tombstones. They're null for other records.
ALTER TABLE debezium_feed ADD COLUMN record_bytes bytea;
ALTER TABLE debezium_feed ADD COLUMN header_1 text;
ALTER TABLE debezium_feed ADD COLUMN header_2 text;
ALTER TABLE debezium_feed ADD COLUMN header_3 text;
ALTER TABLE debezium_feed ADD COLUMN header_4 text;
ALTER TABLE debezium_feed ADD COLUMN header_5 text;
ALTER TABLE debezium_feed ADD COLUMN header_6 text;
ALTER TABLE debezium_feed ADD COLUMN header_7 text;
ALTER TABLE debezium_feed ADD COLUMN header_8 text;
