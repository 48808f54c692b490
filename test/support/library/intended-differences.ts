// The changes to what a plan stores or throws that we made on purpose since one release. Each is in the changelog.
// After the next release, empty the list and update `RELEASE`.
import type { ReleasedCommit } from '../../upgrade/support/releases.js'
import { isOverlapping } from './plans.js'
import type { Call } from './player.js'

const RELEASE: ReleasedCommit = '11456cb8'

/** Each entry receives a plan's calls on the release. */
const intendedDifferences: Readonly<Record<string, (calls: readonly Call[]) => boolean>> = {
  "a redelivery fails if a handler committed and the inbox's own commit then failed": ([first]) =>
    first?.plan.role === 'consumer' &&
    first.error !== undefined &&
    first.attempts.some(({ hasEndedEarly, hasReturned }) => hasEndedEarly && hasReturned),

  'on MySQL, Prisma rolls back a transaction that catches the error of a write': (calls) =>
    calls[0]?.database.engine === 'mysql' && calls[0].driver.entry === 'prisma' && hasFailedWrite(calls),

  'a write throws if Prisma skips it because a concurrent statement failed': ([first]) =>
    first?.driver.entry === 'prisma' && first.plan.steps.some(isOverlapping) && first.trouble.kind !== 'none',

  "Knex's manual commit() throws its error after a failed write": (calls) =>
    calls[0]?.driver.name === 'Knex' && calls[0].plan.isManual && hasFailedWrite(calls),

  "on MySQL, a handler's statements don't autocommit after a deadlock with Kysely, Knex or Sequelize": ([first]) =>
    first?.database.engine === 'mysql' &&
    first.plan.role === 'consumer' &&
    first.trouble.kind === 'deadlock' &&
    ['Kysely', 'Knex', 'Sequelize'].includes(first.driver.name),

  "a TypeORM handler that catches a deadlock isn't told to await its calls": ([first]) =>
    first?.driver.name === 'TypeORM' &&
    first.trouble.kind === 'deadlock' &&
    first.plan.role === 'consumer' &&
    String(first.error).includes('await the call before you roll back'),

  "a later request can't commit a failed write's transaction if query_timeout dropped its rollback": (calls) =>
    calls.some(({ lockWait }) => lockWait?.timedOutSql.includes('ROLLBACK')) && hasFailedWrite(calls),
}

/** Includes the writes that the caller rolled back to a savepoint. */
const hasFailedWrite = (calls: readonly Call[]): boolean =>
  calls.some(({ attempts }) => attempts.some(({ writes }) => writes.failedMarks.size > 0))

/** Returns whether an intended change can explain why the outcome of these calls in `release` differs from today's. */
export function mayDiffer(release: string, calls: readonly Call[]): boolean {
  return release.startsWith(RELEASE) && Object.values(intendedDifferences).some((appliesTo) => appliesTo(calls))
}
