import type { Mutant } from './mutant.js'

const ENQUEUE = 'src/store/postgres/functions/enqueue.sql'
const LOCK_KEYS = 'src/store/postgres/functions/lock_keys.sql'
const LOCKS = 'test/db/races/key-locks.test.ts'
const LOCK_TABLE = 'test/db/postgres/key-lock-table.test.ts'
const SETTINGS = 'test/db/postgres/database-settings.slow.test.ts'

/** These break the key locks of PostgreSQL, and the handling of its settings. Only these need no twin on MySQL. */
export const mutantsOfPostgres: readonly Mutant[] = [
  {
    name: 'scan-the-key-locks',
    breaks: 'SERIALIZABLE writers of different keys fail each other',
    file: LOCK_KEYS,
    find: 'SET enable_seqscan = off',
    replace: '',
    killers: [{ file: LOCKS, test: 'interleaved writers of different keys both commit' }],
  },
  {
    name: 'lock-a-held-key-again',
    breaks: 'a transaction that repeats a key takes quadratic time',
    file: LOCK_KEYS,
    find: 'WHERE wanted.ordering_key <> ALL (v_remembered)',
    replace: '',
    killers: [{ file: LOCK_TABLE, test: 'do not grow while a transaction writes the same keys' }],
  },
  {
    name: 'publish-the-key-locks',
    breaks: 'logical replication carries every lock',
    file: 'src/store/postgres/migrations/0004-key-locks.sql',
    find: 'CREATE UNLOGGED TABLE',
    replace: 'CREATE TABLE',
    killers: [{ file: LOCK_TABLE, test: 'a publication of all tables' }],
  },
  {
    name: 'no-trigger-in-the-replica-role',
    breaks: 'an event written in the replica role is never sent',
    file: ENQUEUE,
    find: 'IF NOT EXISTS (SELECT FROM new_events',
    replace: 'IF true OR NOT EXISTS (SELECT FROM new_events',
    killers: [{ file: SETTINGS, test: 'new events are queued, and restored ones are not' }],
  },
  {
    name: 'enqueue-on-a-subscriber',
    breaks: 'the initial sync of a subscriber queues events a second time',
    file: ENQUEUE,
    find: 'current_query() IS NULL',
    replace: 'false',
    killers: [{ file: SETTINGS, test: 'a logical subscriber enqueues nothing itself' }],
  },
  {
    name: 'claim-what-is-not-durable',
    breaks: 'a crash undoes an event that was published',
    file: 'src/store/postgres/functions/claim.sql',
    find: "current_setting('synchronous_commit') = 'off'",
    replace: 'false',
    killers: [{ file: SETTINGS, test: 'an event that was claimed survives a crash' }],
  },
]
