-- Returns whether this session writes full rows to the binary log. Otherwise, Debezium can't read
-- the session's changes, so any record written to the feed would be lost.
CREATE FUNCTION outbox.logs_full_rows()
RETURNS BOOLEAN
NO SQL
RETURN @@log_bin AND @@sql_log_bin AND @@binlog_format = 'ROW' AND @@binlog_row_image = 'FULL'
