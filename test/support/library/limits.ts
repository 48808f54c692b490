// What the library can't guarantee. `limits` has the only exceptions to the rules in rules.ts, and the predicates after
// it keep plans from doing what a library doesn't support.
//
// Plans only use each library's newest version. On PostgreSQL, Prisma 6 also loses the connection of any commit that
// fails, including after a caught write error. On MySQL, Prisma before 7.5 commits after such an error, and Knex 2.4
// doesn't always report the failed commit. test/rigs/libraries checks those.
import type { Attempt, Game } from './attempt.js'
import type { Driver } from './drivers.js'
import type { Plan, Step } from './plans.js'
import type { Call } from './player.js'
import type { RuleName } from './rules.js'
import { THROTTLED_MARK } from './throttling.js'

/** Allows for a plan's leading comment. */
const ENDING_STATEMENT = /^(\/\*.*?\*\/|--.*\n)?(rollback|commit|release)/i

interface Limit {
  readonly description: string
  /** Receives the plan's first call, and the attempts of all its calls. */
  readonly appliesTo: (first: Call, attempts: readonly Attempt[]) => boolean
  readonly waives: readonly RuleName[]
}

export const limits: readonly Limit[] = [
  {
    description:
      'PostgreSQL reports the commit of an aborted transaction as a success. If a service catches the error of its ' +
      'own statement without a savepoint, nothing is stored, but only /data-api, createRdsDataClient() and ' +
      'postgres.js throw.',
    appliesTo: (first, attempts) =>
      mayCommitAbortedTransaction(first) &&
      attempts.every(({ hasFailedWrite, hasRejectedWrite }) => !hasFailedWrite || hasRejectedWrite),
    waives: ['a commit stores everything'],
  },
  {
    description:
      "With Prisma or a plain Data API client, the same happens if that database error is a write's, " +
      "because we can't intercept their commits.",
    appliesTo: (first) => mayCommitAbortedTransaction(first) && ['prisma', 'data-api'].includes(first.driver.entry),
    waives: ['a commit stores everything'],
  },
  {
    description:
      "Knex's manual commit() resolves even if the commit fails. We only change that in a transaction with a failed write.",
    appliesTo: ({ driver, plan, trouble }, attempts) =>
      driver.name === 'Knex' &&
      plan.isManual &&
      trouble.kind !== 'none' &&
      attempts.every(({ writes }) => writes.failedMarks.size === 0),
    waives: ['a commit stores everything'],
  },
  {
    description:
      "After a lost response, only database.transaction looks up the commit's outcome. With database.begin(), the " +
      'commit throws an ambiguous error.',
    appliesTo: ({ driver, plan }) => driver.name === '/data-api' && plan.isManual,
    waives: ['a commit is ambiguous only if no event or record can show its outcome'],
  },
  {
    description:
      "A savepoint doesn't undo a failed write if a plain Data API client rolls back to it, or if we joined that " +
      "client's transaction on MySQL, where only a rollback can stop its commit. The transaction fails.",
    appliesTo: (first, attempts) =>
      !canUndoFailedWrite(first) && attempts.some(({ writes }) => writes.failedMarks.size > 0),
    waives: ['no failure without a cause'],
  },
  {
    description:
      'If a caller rolls back to a savepoint without awaiting a throttled write, the write fails after the rollback. ' +
      'The client then refuses the commit and any new savepoint.',
    appliesTo: ({ trouble }, attempts) =>
      trouble.kind === 'throttling' &&
      trouble.callerContinues !== 'after the call' &&
      attempts.some(hasRolledBackThrottledWrite),
    waives: ['no failure without a cause'],
  },
  {
    description:
      'After a deadlock, MySQL rolls back and autocommits each later statement. If we cannot see the error and the ' +
      'caller continues, those statements are stored. They are stored again if the event is redelivered.',
    appliesTo: hadUnseenDeadlock,
    waives: [
      'all or nothing',
      'never twice',
      'a commit stores everything',
      'a delivery takes effect or fails',
      'an error stores nothing',
    ],
  },
  {
    description:
      'That includes the record of an inbox.once. If its effect then fails, the event is partly handled, and ' +
      'redeliveries fail.',
    appliesTo: (first, attempts) =>
      hadUnseenDeadlock(first) && attempts.some(({ errors }) => errors.some(isPartlyHandledError)),
    waives: ['no failure without a cause'],
  },
  {
    description:
      'Only /data-api can refuse a statement that ends the transaction, and a service can still call tx.commit(). ' +
      'The steps before a commit stay stored if a later one fails.',
    appliesTo: ({ driver, plan }, attempts) =>
      attempts.some(({ hasEndedEarly }) => hasEndedEarly) || (driver.name === '/data-api' && callsCommit(plan)),
    waives: ['all or nothing', 'an error stores nothing', 'no failure without a cause'],
  },
  {
    description:
      "Only the SQL text shows that a MySQL handler has started another transaction, and Prisma hides it. If the inbox's " +
      'own commit is lost after a COMMIT AND CHAIN, redeliveries are skipped, so the later steps never take effect.',
    appliesTo: ({ database, driver, plan, error, attempts: [first] }) =>
      database.engine === 'mysql' &&
      driver.entry === 'prisma' &&
      plan.steps.some((step) => step.kind === 'control' && step.action === 'COMMIT AND CHAIN') &&
      error !== undefined &&
      first?.hasEndedEarly === true &&
      first.mayHaveLostCommit,
    waives: ['a delivery takes effect or fails'],
  },
  {
    description: "A write after a service's tx.commit() fails. If the service catches that error, the commit stands.",
    appliesTo: ({ driver, plan }, attempts) =>
      driver.name === '/data-api' &&
      callsCommit(plan) &&
      attempts.some(({ hasEndedEarly, hasFailedWrite }) => hasEndedEarly && hasFailedWrite),
    waives: ['a commit stores everything'],
  },
  {
    description:
      "A handler's ROLLBACK also removes the record of its event. Every delivery fails, and the statements after " +
      'the ROLLBACK autocommit each time. With /data-api, the ROLLBACK is refused instead.',
    appliesTo: ({ driver, plan }) =>
      driver.entry !== 'data-api' && plan.steps.some((step) => step.kind === 'control' && step.action === 'ROLLBACK'),
    waives: ['never twice'],
  },
  {
    description:
      "pg's query_timeout can remove the end of a transaction or savepoint from the queue. In a service, other " +
      'libraries then reuse the connection, so a later commit can store the failed steps.',
    appliesTo: hasDroppedEndInService,
    waives: ['all or nothing', 'a commit stores everything', 'an error stores nothing'],
  },
  {
    description:
      'Those steps include the record of an inbox.once, so another call in that transaction skips its event.',
    appliesTo: (first) =>
      hasDroppedEndInService(first) && first.lockWait?.timedOutSql.some((sql) => /rollback to/i.test(sql)) === true,
    waives: ['inbox.once skips an event if and only if it has a record'],
  },
  {
    description: 'If that abandoned transaction has a failed write, the later commit fails instead.',
    appliesTo: (first, attempts) =>
      hasDroppedEndInService(first) && attempts.some(({ writes }) => writes.failedMarks.size > 0),
    waives: ['the next transactions commit'],
  },
  {
    description:
      'TypeORM still counts a savepoint whose end timed out, so it ends that savepoint instead of the transaction. ' +
      "If the savepoint no longer exists, a service's connection returns to the pool in an aborted transaction.",
    appliesTo: ({ plan, driver, error }) =>
      plan.role === 'service' &&
      driver.name === 'TypeORM' &&
      /savepoint "typeorm_\d+" does not exist/.test(String(error)),
    waives: ['the next transactions commit'],
  },
  {
    description:
      'If a nested transaction ignores a database error on PostgreSQL, Prisma 7 miscounts its savepoints. The end of ' +
      'an enclosing nested transaction then commits the steps so far, and all later calls fail. So do redeliveries.',
    appliesTo: ({ driver }, attempts) => driver.entry === 'prisma' && attempts.some(hasFailedToReleaseSavepoint),
    waives: [
      'all or nothing',
      'an error stores nothing',
      'a delivery takes effect or fails',
      'no failure without a cause',
    ],
  },
]

function hasRolledBackThrottledWrite({ writes, kept }: Attempt): boolean {
  const mark = `event ${THROTTLED_MARK}`
  return writes.failedMarks.has(mark) && !kept.includes(mark)
}

/** Prisma wraps the errors of a service's statements, but not those of its own `RELEASE SAVEPOINT`. */
const hasFailedToReleaseSavepoint = ({ errors }: Attempt): boolean =>
  errors.some((error) => String(error).startsWith('DriverAdapterError: current transaction is aborted'))

const isPartlyHandledError = (error: unknown): boolean => (error as { code?: unknown }).code === 'PartlyHandled'

/** Our own `pg` service closes a connection whose rollback fails. */
function hasDroppedEndInService({ plan, driver, lockWait }: Call): boolean {
  const hasDroppedEnd = lockWait?.timedOutSql.some((sql) => ENDING_STATEMENT.test(sql)) === true
  return plan.role === 'service' && driver.name !== 'pg' && hasDroppedEnd
}

function mayCommitAbortedTransaction({ database, driver, plan, trouble, attempts, stored }: Call): boolean {
  const noticesAbort =
    libraryCommits({ driver, plan }) || driver.throttler !== undefined || driver.name === 'postgres.js'
  const hadError = trouble.kind !== 'none' && attempts.some(({ errors }) => errors.length > 0)
  return database.engine === 'postgres' && !noticesAbort && hadError && stored.length === 0
}

export function canUndoFailedWrite({ database, driver, plan }: Game): boolean {
  if (driver.throttler !== undefined) {
    return true
  }
  if (driver.name === 'joinTransaction' && database.engine === 'mysql') {
    return false
  }
  return driver.entry !== 'data-api' || !plan.usesSecondClient || !hasSavepointBySecondClient(plan.steps)
}

const hasSavepointBySecondClient = (steps: readonly Step[]): boolean =>
  steps.some(
    (step) =>
      (step.kind === 'savepoint' && step.by === 'second client') ||
      ('steps' in step && hasSavepointBySecondClient(step.steps)),
  )

const callsCommit = ({ role, steps }: Plan): boolean =>
  role === 'service' && steps.some((step) => step.kind === 'control' && step.action === 'tx.commit()')

const libraryCommits = ({ driver, plan }: Pick<Game, 'driver' | 'plan'>): boolean =>
  driver.name === '/data-api' || plan.role === 'consumer'

/** Returns whether the inbox sees the MySQL errors of a handler's statements on a direct connection. */
export const containsDeadlocks = ({ name }: Driver): boolean =>
  ['mysql2', 'Drizzle', 'Kysely', 'Knex', 'Sequelize', 'TypeORM'].includes(name)

export function hadUnseenDeadlock({ database, driver, plan, trouble, attempts: [first] }: Call): boolean {
  if (database.engine !== 'mysql' || trouble.kind !== 'deadlock' || first?.keptAtDeadlock === undefined) {
    return false
  }
  if (driver.name === '/data-api') {
    return trouble.by === 'second client'
  }
  return plan.role === 'service' || !containsDeadlocks(driver)
}

/** TypeORM rolls back the enclosing transaction if a nested one doesn't start, so the caller must rethrow. */
export const mustRethrowFailedStart = ({ name }: Driver): boolean => name === 'TypeORM'

/** The Data API rejects a statement while another is running, and Drizzle doesn't queue them. */
export const canOverlapCalls = ({ name }: Driver): boolean => name !== 'Drizzle on the Data API'

/** While `/data-api` retries a write, it can't hold back the calls of a second client. */
export const ordersRetriedWrites = ({ entry }: Driver): boolean => entry !== 'data-api'

/** The Data API rejects a rollback while a statement is running, and only `/data-api` waits for the statement. */
export const canGiveUpOnCall = ({ name }: Driver): boolean =>
  name !== 'Drizzle on the Data API' && name !== 'joinTransaction'

/** Drizzle sends its rollback only once, and the Data API rejects it during the insert. */
export const mayLeaveRecordLocked = ({ driver, trouble, attempts }: Call): boolean =>
  driver.name === 'Drizzle on the Data API' && trouble.kind === 'deadline' && attempts.length === 0

/** We can only wait for an unawaited call if we commit, and MikroORM runs a late statement after its rollback. */
export const mustAwaitCalls = (game: Pick<Game, 'driver' | 'plan'>): boolean =>
  !libraryCommits(game) || game.driver.name === 'MikroORM'
