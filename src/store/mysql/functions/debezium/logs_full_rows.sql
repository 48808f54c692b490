-- Returns whether Debezium can read this session's changes. If not, a record in the feed would be lost.
CREATE FUNCTION outbox.logs_full_rows()
RETURNS BOOLEAN
NO SQL
RETURN @@log_bin AND @@sql_log_bin AND @@binlog_format = 'ROW' AND @@binlog_row_image = 'FULL'
