import { mysqlFunction, type Mutant } from './mutant.js'

/** The locks and settings that are particular to MySQL. */
export const mutantsOfMysql: readonly Mutant[] = [
  {
    name: 'mysql-no-guard-row',
    breaks: 'an import that reuses keys locks the gaps at page boundaries',
    file: mysqlFunction('enqueue'),
    find: 'IF v_is_new_key THEN',
    replace: 'IF FALSE THEN',
    killers: [{ file: 'test/db/mysql/imports.test.ts', test: 'an uncommitted bulk write that uses' }],
  },
  {
    name: 'mysql-hand-over-between-two-triggers',
    breaks: 'an upgrade queues an event that was handed to Debezium',
    file: mysqlFunction('enqueue'),
    find: 'DROP TRIGGER IF EXISTS outbox.hand_over',
    replace: 'DROP TRIGGER IF EXISTS outbox.none',
    killers: [{ file: 'test/db/mysql/trigger-upgrade.test.ts', test: 'handed to Debezium or queued' }],
  },
  {
    name: 'mysql-trust-the-status-after-an-error',
    breaks: 'an event is autocommitted after a deadlock rolls back its transaction',
    file: 'src/client/drivers/mysql2-status.ts',
    find: 'errors.checked === sent &&',
    replace: '',
    killers: [{ file: 'test/db/mysql/transaction-status.test.ts', test: 'outbox.write throws if a deadlock has' }],
  },
  {
    name: 'mysql-store-a-repeat',
    breaks: 'a repeated idempotency key is stored and undone, which leaves a gap lock that blocks all writers',
    file: mysqlFunction('prepare_event'),
    find: 'SET NEW.id = v_existing_id;',
    replace: 'DO 0;',
    killers: [{ file: 'test/db/mysql/idempotency.test.ts', test: 'writing a duplicate idempotency key returns' }],
  },
  {
    name: 'mysql-prune-with-gap-locks',
    breaks: 'cleanup locks gaps among the lock rows, so writers of new keys wait for it',
    file: mysqlFunction('prune_locks'),
    find: 'LEVEL READ COMMITTED;',
    replace: 'LEVEL REPEATABLE READ;',
    killers: [{ file: 'test/db/mysql/cleanup.test.ts', test: "cleanup doesn't block writers with gap locks" }],
  },
  {
    name: 'mysql-accept-events-early',
    breaks: 'an event that is written during the first migration is never queued',
    file: 'src/store/mysql/installation-gate.ts',
    find: 'DEFAULT (${FAILING_DEFAULT})',
    replace: '',
    killers: [{ file: 'test/upgrade/mysql-convergence.test.ts', test: 'an event inserted between any two' }],
  },
  {
    name: 'mysql-write-to-a-replica',
    breaks: 'a relay connected as an administrator delivers from a replica and breaks replication',
    file: mysqlFunction('require_writer'),
    find: 'IF @@read_only THEN',
    replace: 'IF FALSE THEN',
    killers: [{ file: 'test/db/mysql/binary-log.slow.test.ts', test: 'read_only stops the relay, cleanup, discard' }],
  },
  {
    name: 'mysql-serve-any-database',
    breaks: "staging delivers production's events",
    file: 'src/store/mysql/placement.ts',
    find: 'if (refusesOthers) {\n      throw new SchemaError(problem)\n    }',
    replace: '',
    killers: [
      {
        file: 'test/db/mysql/service-database.test.ts',
        test: 'rejects a migration or relay',
      },
    ],
  },
  {
    name: 'counter-check-scans-receipts',
    breaks: 'migrate and doctor read every receipt',
    file: 'src/store/mysql/queue-counter.ts',
    find: '/*+ INDEX(receipts receipts_at) */',
    replace: '',
    killers: [{ file: 'test/db/growth.test.ts', test: 'checking the schema of an outbox' }],
  },
]
