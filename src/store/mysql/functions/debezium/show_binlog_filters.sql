-- Returns the result of SHOW BINARY LOG STATUS. Its Binlog_Do_DB and Binlog_Ignore_DB columns are
-- the only place where MySQL exposes the binary log filters. The result is empty if this
-- procedure's definer doesn't have the REPLICATION CLIENT privilege.
CREATE PROCEDURE outbox.show_binlog_filters()
READS SQL DATA
BEGIN
  DECLARE syntax_error CONDITION FOR 1064;
  DECLARE access_denied CONDITION FOR 1227;
  DECLARE EXIT HANDLER FOR access_denied BEGIN END;

  BEGIN
    -- MySQL 8.2 renamed this statement, so fall back to the old name on earlier versions.
    DECLARE EXIT HANDLER FOR syntax_error PREPARE outbox_log_status FROM 'SHOW MASTER STATUS';
    PREPARE outbox_log_status FROM 'SHOW BINARY LOG STATUS';
  END;
  EXECUTE outbox_log_status;
  DEALLOCATE PREPARE outbox_log_status;
END
//
GRANT EXECUTE ON PROCEDURE outbox.show_binlog_filters TO outbox_monitor, outbox_operator
