// The limits that the manual documents. They're the only exceptions to the rules in rules.ts, and each one quotes its
// page so that library.test.ts fails if the manual stops stating it.
import type { Game } from './attempt.js'
import type { Driver } from './drivers.js'
import { exceedsRequestSize, type WriteStep } from './plans.js'
import type { Call } from './player.js'

const WRITING = 'docs/reference/writing.md'
const CONSUMING = 'docs/reference/consuming.md'

/** Allows for a plan's leading comment. */
const ENDING_STATEMENT = /^(\/\*.*?\*\/|--.*\n)?(rollback|commit|release)/i

export const limits = {
  restart: { page: WRITING, text: "Don't send `BEGIN`, `COMMIT` or `ROLLBACK` as SQL" },
  earlyEnd: { page: CONSUMING, text: 'If a handler ends its transaction' },
  unseenDeadlock: { page: WRITING, text: 'rolls back the entire transaction, and later statements autocommit' },
  stoppedRerun: { page: WRITING, text: '`transaction` rolls it back, stops retrying and throws the error' },
  rerunWithOtherResults: { page: WRITING, text: 'If the results differ and the rerun repeats its changes' },
  rerunWithoutChangedRows: { page: WRITING, text: 'The rerun reports no changed rows' },
  rerunAfterCaughtError: { page: WRITING, text: 'catches a database error' },
  caughtInvalidEvent: { page: WRITING, text: 'your other changes commit without the events' },
  errorAfterJoin: { page: WRITING, text: 'If you use `joinTransaction`, roll back after any database error' },
  lateStatement: { page: CONSUMING, text: 'a statement can still run after the rollback' },
  unawaitedWrite: { page: CONSUMING, text: 'If you forget to await a write, `handle` waits for it before committing' },
  failedNestedStart: { page: CONSUMING, text: "if it can't start a nested one" },
  overlapOnDataApi: { page: WRITING, text: 'with Drizzle you must await each statement before sending the next' },
  retryByDatabase: { page: WRITING, text: "doesn't hold back the calls that you send with the client" },
  rollbackWhileRunning: { page: WRITING, text: 'The Data API rejects a rollback while a statement is running' },
  deadlineDuringRecord: {
    page: CONSUMING,
    text: 'stays locked if the deadline passes while the inbox is inserting it',
  },
  serviceQueryTimeout: {
    page: 'docs/guide/other-libraries.md',
    text: "the writer can't protect your service's transactions",
  },
  abortedConnection: {
    page: 'docs/reference/limits.md',
    text: "After a nested transaction times out in TypeORM, the connection's next transaction can fail",
  },
} as const

/** The limits that change what a call stores. rules.ts describes the expected outcome of each. */
export type OutcomeLimit = Extract<
  keyof typeof limits,
  | 'restart'
  | 'earlyEnd'
  | 'unseenDeadlock'
  | 'stoppedRerun'
  | 'rerunWithOtherResults'
  | 'rerunWithoutChangedRows'
  | 'rerunAfterCaughtError'
  | 'serviceQueryTimeout'
>

export const libraryCommits = ({ driver, plan }: Pick<Game, 'driver' | 'plan'>): boolean =>
  driver.name === '/data-api' || plan.role === 'consumer'

/** Returns the limit that a plan ran into, based on its first call. */
export function findLimit(first: Call): OutcomeLimit | undefined {
  const { plan, driver, attempts } = first
  if (plan.hasRestart === true) {
    return 'restart'
  }
  if (plan.steps.some(({ kind }) => kind === 'control')) {
    return 'earlyEnd'
  }
  if (hadUnseenDeadlock(first)) {
    return 'unseenDeadlock'
  }
  // Our `pg` service closes its connection after an error, but other libraries return theirs to the pool.
  if (plan.role === 'service' && driver.name !== 'pg' && hasDroppedEnd(first)) {
    return 'serviceQueryTimeout'
  }
  return attempts.some(({ writes }) => writes.hasLostEvents) ? findRerunLimit(first) : undefined
}

function findRerunLimit({ plan, database, attempts }: Call): OutcomeLimit {
  if (attempts.some(({ writes }) => writes.hasTakenEventsAfterError)) {
    return 'rerunAfterCaughtError'
  }

  const verbs = plan.steps.flatMap((step) => (step.kind === 'statement' ? [step.verb] : []))
  // PostgreSQL doesn't report the rows that a procedure changes.
  if (!verbs.some((verb) => verb.startsWith('INSERT') || (verb === 'CALL' && database.engine === 'mysql'))) {
    return 'rerunWithoutChangedRows'
  }
  return verbs.includes('SELECT random') ? 'rerunWithOtherResults' : 'stoppedRerun'
}

/** The library only sees errors from `/data-api` and from mysql2 connections that the inbox takes from a pool. */
export function hadUnseenDeadlock({ database, driver, plan, trouble, attempts: [first] }: Call): boolean {
  if (database.engine !== 'mysql' || trouble.kind !== 'deadlock' || first?.keptAtDeadlock === undefined) {
    return false
  }
  if (driver.name === '/data-api') {
    return trouble.by === 'second client'
  }
  return plan.role === 'service' || !['mysql2', 'Drizzle', 'TypeORM'].includes(driver.name)
}

/** Returns whether `query_timeout` removed the end of a transaction or savepoint from the connection's queue. */
export const hasDroppedEnd = ({ lockWait }: Call): boolean =>
  lockWait?.timedOutSql.some((sql) => ENDING_STATEMENT.test(sql)) === true

/**
 * `abortedConnection`: TypeORM still counts a savepoint whose end timed out, so it ends that savepoint instead of the
 * transaction. If the savepoint no longer exists, the connection returns to the pool in an aborted transaction.
 */
export const hasLeftAbortedConnection = ({ driver, error }: Call): boolean =>
  driver.name === 'TypeORM' && /savepoint "typeorm_\d+" does not exist/.test(String(error))

/**
 * `caughtInvalidEvent`: Returns whether a `catch` on a write lets the transaction commit even if the callback has
 * already returned. An oversized request fails the commit like a database error, unless the error is caught while the
 * commit is still waiting for an earlier write.
 */
export function mayCommitWithout(
  write: WriteStep,
  { isBehindAnotherWrite }: { isBehindAnotherWrite: boolean },
): boolean {
  return write.defect !== undefined && (!exceedsRequestSize(write) || isBehindAnotherWrite)
}

/** `errorAfterJoin`: A write with an idempotency key takes two statements on MySQL, and can fail between them. */
export const canFailAfterStoring = ({ database, driver }: Game, write: WriteStep): boolean =>
  database.engine === 'mysql' && driver.name === 'joinTransaction' && write.key !== 'none' && write.defect === undefined

/** `failedNestedStart`: Returns whether the caller must rethrow the error of a nested transaction that didn't start. */
export const mustRethrowFailedStart = ({ name }: Driver): boolean => name === 'TypeORM'

/** `overlapOnDataApi` */
export const canOverlapCalls = ({ name }: Driver): boolean => name !== 'Drizzle on the Data API'

/** `retryByDatabase` */
export const ordersRetriedWrites = ({ entry }: Driver): boolean => entry !== 'data-api'

/** `rollbackWhileRunning`: Only `/data-api` waits for a running statement before it rolls back. */
export const canGiveUpOnCall = ({ name }: Driver): boolean =>
  name !== 'Drizzle on the Data API' && name !== 'joinTransaction'

/** `deadlineDuringRecord`: Drizzle sends its rollback only once, and the Data API rejects it during the insert. */
export const mayLeaveRecordLocked = ({ driver, trouble, attempts }: Call): boolean =>
  driver.name === 'Drizzle on the Data API' && trouble.kind === 'deadline' && attempts.length === 0

/** `unawaitedWrite` and `lateStatement`: Returns whether the caller must await all calls before it returns or throws. */
export const mustAwaitCalls = (game: Pick<Game, 'driver' | 'plan'>): boolean =>
  !libraryCommits(game) || game.driver.name === 'MikroORM'
