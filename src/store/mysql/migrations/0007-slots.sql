-- Numbered slots limit how many helper relays run concurrently and how often relays are restarted.
-- See take_slot.sql.
CREATE TABLE IF NOT EXISTS outbox.slots (
  -- Either 'helper' or 'restart'.
  kind       VARCHAR(20)  NOT NULL,
  number     INT          NOT NULL,
  holder     VARCHAR(255) NOT NULL,
  -- False while the slot is reserved for an invocation that hasn't started yet.
  started    BOOLEAN      NOT NULL,
  held_until DATETIME(3)  NOT NULL,
  PRIMARY KEY (kind, number)
)
