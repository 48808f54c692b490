-- Fails on a read-only server with the error that users without CONNECTION_ADMIN or SUPER get there. MySQL lets the others write,
-- so an administrator's relay would deliver from a replica, and its changes would stop replication.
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
