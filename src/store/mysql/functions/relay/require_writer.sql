-- Fails if the server is read-only, using the error number that ordinary users get there. MySQL
-- allows users with CONNECTION_ADMIN or SUPER to write anyway. Without this check, a relay running
-- as an administrator would deliver events from a replica, and its changes would break replication.
CREATE FUNCTION outbox.require_writer()
RETURNS BOOLEAN
NO SQL
BEGIN
  IF @@read_only THEN
    SIGNAL SQLSTATE 'HY000'
    SET MYSQL_ERRNO = 1290,
        MESSAGE_TEXT = 'read_only is ON, as on a replica, and the outbox never writes to a read-only server';
  END IF;
  RETURN TRUE;
END
//
GRANT EXECUTE ON FUNCTION outbox.require_writer TO outbox_relay, outbox_cleanup
