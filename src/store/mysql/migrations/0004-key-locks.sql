-- Contains a lock row and a guard row for each ordering key and idempotency key in use. A writer
-- holds the lock rows for its keys until its transaction ends. Cleanup deletes both rows when it
-- deletes the key's last event.
--
-- Don't add a secondary index. A duplicate there can lock the adjacent gap, whereas a duplicate
-- primary key locks only its row.
CREATE TABLE IF NOT EXISTS outbox.writer_locks (
  -- CRC32(lock_key) % 1024. If a transaction rolls back a new key while another transaction is
  -- waiting for it, InnoDB gives the waiting transaction a gap lock. Buckets spread similar keys,
  -- such as order-41 and order-42, across many gaps so that one gap lock blocks few of them.
  bucket   SMALLINT     NOT NULL,
  -- Either 'ordering' or 'idempotency'.
  kind     VARCHAR(11)  NOT NULL,
  lock_key VARCHAR(255) NOT NULL,
  -- False for the guard row, which sorts immediately before the key's lock row. If a locked row is
  -- or becomes the first on its page, InnoDB also locks the gap before it. The guard row ensures
  -- that no other key falls in that gap.
  is_lock  BOOLEAN      NOT NULL DEFAULT TRUE,
  PRIMARY KEY (bucket, kind, lock_key, is_lock)
)
//
-- An empty table that lets the enqueue trigger detect a snapshot that's older than writer_locks.
-- Reading the table with such a snapshot fails with error 1412. The trigger can handle this error
-- in a SELECT but not in an INSERT, and selecting from writer_locks itself would lock a gap under
-- SERIALIZABLE.
CREATE TABLE IF NOT EXISTS outbox.snapshot_probe (
  id INT NOT NULL PRIMARY KEY
)
