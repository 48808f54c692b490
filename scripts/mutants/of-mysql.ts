import type { Mutant } from './mutant.js'

/** The locks and settings that are particular to MySQL. */
export const mutantsOfMysql: readonly Mutant[] = [
  {
    name: 'mysql-no-guard-row',
    breaks: 'an import of used keys locks the gaps at page boundaries',
    file: 'src/store/mysql/functions/enqueue.sql',
    find: 'IF v_is_new_key THEN',
    replace: 'IF FALSE THEN',
    killers: [{ file: 'test/mysql/imports.test.ts', test: 'writes each new ordering key twice' }],
  },
  {
    name: 'mysql-store-a-repeat',
    breaks: 'a repeated idempotency key is stored and undone, which leaves a gap lock that blocks all writers',
    file: 'src/store/mysql/functions/prepare_event.sql',
    find: 'SET NEW.id = v_existing_id;',
    replace: 'DO 0;',
    killers: [{ file: 'test/mysql/idempotency.test.ts', test: 'returns the first id and blocks nobody' }],
  },
  {
    name: 'mysql-prune-with-gap-locks',
    breaks: 'cleanup locks gaps among the lock rows, so writers of new keys wait for it',
    file: 'src/store/mysql/functions/prune_locks.sql',
    find: 'LEVEL READ COMMITTED;',
    replace: 'LEVEL REPEATABLE READ;',
    killers: [{ file: 'test/mysql/cleanup.test.ts', test: 'pruning locks no gap' }],
  },
]
