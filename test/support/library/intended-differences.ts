// The changes to what a plan stores or throws that we made on purpose since one release. Each needs an upgrade step.
// After the next release, empty the list and update `RELEASE`.
import type { ReleasedCommit } from '../../upgrade/support/releases.js'
import { canUndoFailedWrite, hadUnseenDeadlock } from './limits.js'
import { hasControlStep, type Step } from './plans.js'
import type { Call } from './player.js'

const RELEASE: ReleasedCommit = 'c23bd736'

/** Each entry receives a plan's calls on the release. */
const intendedDifferences: Readonly<Record<string, (calls: readonly Call[]) => boolean>> = {
  'a failed write makes the commit fail, unless it was rolled back to a savepoint': (calls) =>
    listAttempts(calls).some(({ hasFailedWrite, writes }) => hasFailedWrite || writes.hasFailedDuplicate),

  "/data-api can't always undo that with a savepoint, and the extra statement can time out": (calls) =>
    calls.some(
      ({ trouble, attempts }) =>
        attempts.some(({ writes }) => writes.failedMarks.size > 0) &&
        (!canUndoFailedWrite(calls[0]!) || trouble.kind === 'client timeout'),
    ),

  'after a failed write, the Data API clients refuse a new savepoint, so its steps and faults are skipped': (calls) =>
    hasFailedDataApiWrite(calls) && hasNestedSavepoint(calls[0]!.plan.steps),

  "if the rollback of a failed write fails too, the commit throws the write's error instead of its own": (calls) =>
    hasFailedDataApiWrite(calls) && calls[0]!.trouble.kind === 'lost call' && calls[0]!.error !== undefined,

  'a duplicate key throws by default': (calls) => listAttempts(calls).some(({ writes }) => writes.hasAcceptedDefect),

  'a function runs once per call, unless a service specifies maxAttempts': (calls) =>
    calls.some(({ plan, attempts }) => plan.maxAttempts === undefined && attempts.length > 1),

  "/data-api refuses a statement that ends the transaction, and a handler's commit": ([first]) =>
    first?.driver.entry === 'data-api' && hasControlStep(first.plan),

  'a redelivery fails after a half commit': ([first]) =>
    first?.error !== undefined && first.attempts.some(({ hasEndedEarly }) => hasEndedEarly),

  'if its effect fails, inbox.once looks for a half commit, and that statement can meet the fault too': ([first]) =>
    first?.trouble.kind !== 'none' && first?.attempts[0]?.hasFailedEffect === true,

  'createRdsDataClient() fails the commit of an aborted transaction': ([first]) =>
    first?.driver.throttler !== undefined && first.error === undefined && first.stored.length === 0,

  'createRdsDataClient() also fails after a lost response, or a deadlock on MySQL': ([first]) =>
    first?.driver.throttler !== undefined && (first.trouble.kind === 'lost call' || hadUnseenDeadlock(first)),

  "a handler's returned error counts as thrown": ([first]) =>
    first?.trouble.kind === 'caller throws' && first.trouble.returnsError && first.plan.role === 'consumer',

  'a replay also records its original': ([first]) => first?.plan.isReplay === true,
}

const listAttempts = (calls: readonly Call[]) => calls.flatMap(({ attempts }) => attempts)

/** Unlike `hasFailedWrite`, this includes the writes that the caller rolled back to a savepoint. */
function hasFailedDataApiWrite(calls: readonly Call[]): boolean {
  const { entry, name } = calls[0]!.driver
  const usesDataApi = entry === 'data-api' || name === 'Drizzle on the Data API'
  return usesDataApi && listAttempts(calls).some(({ writes }) => writes.failedMarks.size > 0)
}

const hasNestedSavepoint = (steps: readonly Step[], isInSavepoint = false): boolean =>
  steps.some(
    (step) =>
      'steps' in step &&
      ((isInSavepoint && step.kind === 'savepoint') ||
        hasNestedSavepoint(step.steps, isInSavepoint || step.kind === 'savepoint')),
  )

/** Returns whether an intended change can explain why the outcome of these calls in `release` differs from today's. */
export function mayDiffer(release: string, calls: readonly Call[]): boolean {
  return release.startsWith(RELEASE) && Object.values(intendedDifferences).some((appliesTo) => appliesTo(calls))
}
