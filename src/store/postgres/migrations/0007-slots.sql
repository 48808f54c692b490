-- Numbered slots limit how many helper relays run concurrently and how often relays are restarted.
-- See take_slot.sql.
CREATE TABLE slots (
  -- Either 'helper' or 'restart'.
  kind       text        NOT NULL,
  number     integer     NOT NULL,
  holder     text        NOT NULL,
  -- False while the slot is reserved for an invocation that hasn't started yet.
  started    boolean     NOT NULL,
  held_until timestamptz NOT NULL,
  PRIMARY KEY (kind, number)
);
