import type { Killer, Mutant } from './mutant.js'

const PROOFS = 'src/db/data-api/proofs.ts'
const TRANSACTION = 'src/db/data-api/transaction.ts'
const PLANS: readonly Killer[] = [
  { file: 'test/db/library.test.ts', test: "random transactions satisfy the writer's", engine: 'mysql' },
]
const example = (test: string): readonly Killer[] => [
  { file: 'test/db/library-examples.test.ts', test, engine: 'mysql' },
]

/** Mutants for how library transactions handle savepoints, deadlocks and second clients. */
export const mutantsOfTransactions: readonly Mutant[] = [
  {
    name: 'repeat-a-commit-whose-event-was-undone',
    breaks: 'a transaction commits twice if a savepoint undid its event and the commit response is lost',
    file: PROOFS,
    find: 'isAbsenceProof: certain !== undefined',
    replace: 'isAbsenceProof: true',
    killers: PLANS,
  },
  {
    name: 'look-for-savepoints-by-their-keyword',
    breaks: 'a savepoint in a procedure goes unnoticed, so a lost commit is repeated',
    file: PROOFS,
    find: 'mightUseSavepoints(sql)',
    replace: '/savepoint/i.test(sql)',
    killers: example('if a procedure rolled back its event'),
  },
  {
    name: 'check-the-last-proof-for-an-abort',
    breaks: "a write after another client's deadlock hides that the transaction was rolled back",
    file: PROOFS,
    find: 'const [first] = this.#selectBestEntries()',
    replace: 'const first = this.#selectBestEntries().at(-1)',
    killers: PLANS,
  },
  {
    name: 'take-a-savepoint-for-an-abort',
    breaks: 'a shared transaction is rejected although it only rolled back to a savepoint',
    file: PROOFS,
    find: '=== TRANSACTION_IN_PROGRESS) {\n      return true\n    }',
    replace: '=== TRANSACTION_IN_PROGRESS) return false',
    killers: PLANS,
  },
  {
    name: 'take-a-new-transaction-for-the-old-one',
    breaks: 'without autocommit, the statements after a deadlock are committed as if they were the whole transaction',
    file: PROOFS,
    find: ".includes('0')",
    replace: ".includes('never')",
    killers: example('a commit fails with TransactionAborted'),
  },
  {
    name: 'leave-the-id-usable-after-a-deadlock',
    breaks: "a second client's statements autocommit after our deadlock and are committed again by the retry",
    file: TRANSACTION,
    find: "&& begunBy === 'us') {\n      await end()\n    }",
    replace: '&& false) await end()',
    killers: PLANS,
  },
  {
    name: 'retry-after-a-missing-savepoint',
    breaks: "a transaction is retried although its statements committed after another client's deadlock",
    file: 'src/db/data-api/classify.ts',
    find: "[missingSavepoint, ['permanent', 'never']]",
    replace: "[missingSavepoint, ['rolled-back', 'never']]",
    killers: PLANS,
  },
  {
    name: 'write-without-the-record',
    breaks: "a handler's event is published although another client's deadlock has undone the handler's effect",
    file: 'src/client/drivers/data-api.ts',
    find: 'recordOf: (tx) => records.get(tx)',
    replace: 'recordOf: () => undefined',
    killers: PLANS,
  },
  {
    name: 'believe-an-effect-in-a-joined-transaction',
    breaks: 'inbox.once and the commit both report success although a deadlock rolled back the inbox record',
    file: 'src/client/inbox/inbox.ts',
    find: '    await driver.checkIfJoined?.(tx)\n',
    replace: '',
    killers: example('inbox.once fails if its callback catches a deadlock'),
  },
  {
    name: 'take-the-record-of-another-instance',
    breaks: 'a handler counts as successful after a deadlock because another instance then recorded the event',
    file: 'src/store/mysql/inbox.ts',
    find: 'AND call_id = :call_id`',
    replace: 'AND :call_id IS NOT NULL`',
    killers: example('inbox.handle fails after a caught deadlock even'),
  },
  {
    name: 'let-statements-commit-after-a-deadlock',
    breaks: "with mysql2, a handler's statements autocommit after a deadlock and again on redelivery",
    file: 'src/client/drivers/mysql2-status.ts',
    find: 'queuedCommands.unshift(queuedCommands.pop())',
    replace: 'queuedCommands.peekBack()',
    killers: example("a statement queued behind a deadlocked statement isn't autocommitted"),
  },
  {
    name: 'retry-after-an-early-commit',
    breaks: "a transaction is retried although a helper's COMMIT already stored part of it",
    file: 'src/db/data-api/unit-of-work.ts',
    find: 'if (invitesRetry(result) &&',
    replace: 'if (false &&',
    killers: [{ file: 'test/db/library.test.ts', test: 'that end early are never repeated' }],
  },
  {
    name: 'forget-a-commit-at-a-restart',
    breaks: 'a restarted transaction is retried although it committed work before the restart',
    file: 'src/db/data-api/restarts.ts',
    find: "if (commit === 'on-any-engine' || this.#commit === 'none') {",
    replace: 'if (true) {',
    killers: [{ file: 'test/db/library.test.ts', test: 'that restart are retried only if nothing was stored' }],
  },
  {
    name: 'hide-a-nested-rollback',
    breaks: "a transaction succeeds although a helper's ROLLBACK discarded its earlier changes",
    file: 'src/db/data-api/early-end.ts',
    find: 'if (isNestedRollback &&',
    replace: 'if (false &&',
    killers: [{ file: 'test/db/early-end.test.ts', test: 'fails if it discards earlier changes' }],
  },
]
