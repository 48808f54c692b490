-- Reports a transaction that changes an order without writing an event for that order. Requires PostgreSQL 13 or later.
-- Edit the lines marked EDIT. Blank lines separate the statements so that you can send them one at a time.
SET LOCAL lock_timeout = '2s';

CREATE SCHEMA IF NOT EXISTS require_event;

-- The trigger only warns while this table is empty.
CREATE TABLE IF NOT EXISTS require_event.mode (mode text PRIMARY KEY CHECK (mode = 'enforce'));

-- EDIT the name of your table, here and wherever the word orders appears below.
CREATE OR REPLACE FUNCTION require_event.orders() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
-- Together with ORDER BY, this forces the index on aggregate_id, even in a plan made while the outbox was empty.
SET enable_sort = off
AS $$
DECLARE
  -- EDIT the column that contains the aggregate ID.
  -- PostgreSQL prints a uuid column in lowercase, so convert uppercase UUIDs before you write them in an event.
  expected_id text := COALESCE(NEW.id, OLD.id);
  problem text;
BEGIN
  -- EDIT both lists to contain that column and the columns whose changes need an event.
  -- They are compared as text because some types, such as json, have no equality operator.
  IF TG_OP = 'UPDATE' AND CAST(ROW(NEW.id, NEW.status) AS text) = CAST(ROW(OLD.id, OLD.status) AS text) THEN
    RETURN NULL;
  END IF;
  -- An event from this transaction has the start time of the transaction, which is now().
  -- Do not set created_at yourself. For outbox adopt, specify --map created_at=NULL and map aggregate_id.
  IF now() = (
    -- EDIT the schema if yours is not named outbox.
    SELECT created_at FROM outbox.events
    WHERE aggregate_id = expected_id AND created_at >= now()
    ORDER BY created_at LIMIT 1
  ) THEN
    RETURN NULL;
  END IF;
  problem := format('%s on %s has no outbox event with aggregate ID %L', TG_OP, TG_TABLE_NAME, expected_id);
  IF EXISTS (SELECT FROM require_event.mode WHERE mode = 'enforce') THEN
    RAISE integrity_constraint_violation USING MESSAGE = problem;
  END IF;
  RAISE WARNING '%', problem;
  RETURN NULL;
END $$;

REVOKE ALL ON FUNCTION require_event.orders() FROM PUBLIC;

-- Fails if the function cannot run on this table. The expected exception rolls back the whole block.
DO $$ BEGIN
  INSERT INTO require_event.mode VALUES ('enforce') ON CONFLICT DO NOTHING;
  CREATE TEMP TABLE probe AS SELECT * FROM orders LIMIT 0;
  CREATE TRIGGER probe AFTER INSERT ON probe FOR EACH ROW EXECUTE FUNCTION require_event.orders();
  -- Unlike DEFAULT VALUES, this join yields a row of nulls even if a column has a NOT NULL domain.
  INSERT INTO probe SELECT orders.* FROM (SELECT) AS one_row LEFT JOIN orders ON false;
  RAISE 'The function accepted a row that has no event';
EXCEPTION WHEN integrity_constraint_violation THEN NULL;
END $$;

DROP TRIGGER IF EXISTS require_event ON orders;

CREATE CONSTRAINT TRIGGER require_event
-- EDIT this list to contain the same columns as the lists in the function.
-- Remove any operation that needs no event.
AFTER INSERT OR DELETE OR UPDATE OF id, status ON orders
DEFERRABLE INITIALLY DEFERRED FOR EACH ROW
WHEN (current_setting('app.require_event', true) IS DISTINCT FROM 'off')
EXECUTE FUNCTION require_event.orders();
