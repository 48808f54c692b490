// What the library promises about a transaction. limits.ts lists the exceptions.
import type { SqlError } from '../../../src/core/model/errors.js'
import type { Attempt } from './attempt.js'
import { hadUnseenDeadlock, limits } from './limits.js'
import { hasControlStep, type Plan, type PlannedFault, type Step } from './plans.js'
import type { Call } from './player.js'

/** Each rule returns whether a call satisfies it. An attempt's `kept` includes the events of its failed writes. */
const rules = {
  // The database has either nothing or exactly the steps of one attempt.
  'all or nothing': (call) => call.stored.length === 0 || isStoredWhole(call),

  'never twice': ({ stored }) =>
    new Set(stored.map((mark) => mark.replace(/ of attempt \d+/, ''))).size === stored.length,

  // If a service's transaction reports a commit, its change and its events are both stored.
  'a commit stores everything': (call) =>
    call.plan.role !== 'service' || call.error !== undefined || isStored(call.attempts.at(-1), call),

  // This includes a delivery that's skipped because an earlier one took effect.
  'a delivery takes effect or fails': (call) =>
    call.plan.role !== 'consumer' || call.error !== undefined || isStoredWhole(call),

  'an error stores nothing': (call) =>
    call.error === undefined || call.stored.length === (call.earlier.at(-1)?.stored.length ?? 0) || isOutcomeOpen(call),

  // Only `maxAttempts` allows a rerun, and not after a commit.
  'a function runs once per call': ({ plan, attempts }) =>
    attempts.length <= (plan.maxAttempts ?? 1) && !attempts.slice(0, -1).some(({ hasEndedEarly }) => hasEndedEarly),

  // A write that was rolled back to a savepoint is no cause.
  'no failure without a cause': (call) => {
    const { plan, trouble, attempts, error } = call
    const isHealthy = (attempt: Attempt | undefined) =>
      attempt?.errors.length === 0 && attempt.hasReturned && !attempt.hasRejectedWrite
    const isFaultless = trouble.kind === 'none' || mustBeRetried(trouble)

    const faultlessAttempts = attempts.slice(isFaultless ? 0 : 1)
    if (!hasControlStep(plan) && faultlessAttempts.some(({ hasUnprovokedError }) => hasUnprovokedError)) {
      return false
    }
    if (error === undefined) {
      return true
    }
    if (attempts.length === 0) {
      return !isFaultless
    }
    return (
      !isHealthy(attempts.at(-1)) ||
      isOutcomeOpen(call) ||
      (isCommitFault(trouble) && attempts.length === 1 && plan.maxAttempts === undefined)
    )
  },

  'the writer rejects an invalid, oversized or duplicate event': ({ attempts }) =>
    attempts.every(({ writes }) => !writes.hasAcceptedDefect),

  // A timeout or a failed write must not affect whoever uses the connection next.
  'the next transactions commit': ({ nextTransactions }) =>
    nextTransactions.every(({ error, isStored: isNextStored }) => error === undefined && isNextStored),

  // This checks the test itself. Otherwise, a change in a library could disable the fault without anyone noticing.
  'a call that waits for the lock times out': ({ trouble, attempts, lockWait }) =>
    trouble.kind !== 'client timeout' ||
    lockWait?.hasGivenUp === true ||
    (trouble.call !== 'record' && attempts[0]?.hasReachedLock === false),

  'inbox.once skips an event if and only if it has a record': (call) =>
    call.attempts.every(({ misjudged }) => misjudged.length === 0) || hadUnseenDeadlock(call.earlier[0] ?? call),

  'the inbox notices a deadlock that its caller ignored': (call) =>
    !hadUnseenDeadlock(call) ||
    call.error !== undefined ||
    call.attempts[0]?.hasEndedEarly === true ||
    (call.plan.role === 'service' && call.attempts[0]?.handledDespiteDeadlock.length === 0),

  "/data-api notices that a second client's deadlock has undone an event": (call) =>
    !hadUnseenDeadlock(call) ||
    call.driver.name !== '/data-api' ||
    call.error !== undefined ||
    !call.attempts[0]?.keptAtDeadlock?.some((mark) => mark.startsWith('event')),

  'a commit is ambiguous only if no event or record can show its outcome': (call) => {
    if (!isAmbiguous(call.error)) {
      return true
    }
    const hasProof = call.attempts.at(-1)?.kept.some((mark) => mark.startsWith('event') || mark === 'record of message')
    // An event that is missing after a failover shows nothing if a savepoint may have undone it.
    const mayBeUndone = call.plan.role === 'service' && call.stored.length === 0 && canUndo(call.plan, call.plan.steps)
    return hasProof === false || mayBeUndone || hasControlStep(call.plan)
  },
} satisfies Readonly<Record<string, (call: Call) => boolean>>

export type RuleName = keyof typeof rules

/** Returns the rules violated by a plan's calls. */
export function brokenRules(calls: readonly Call[]): string[] {
  const attempts = calls.flatMap((call) => call.attempts)
  const reachedLimits = limits.filter(({ appliesTo }) => appliesTo(calls[0]!, attempts))
  const waived = new Set<string>(reachedLimits.flatMap(({ waives }) => waives))
  return Object.entries(rules)
    .filter(([name, isSatisfied]) => !waived.has(name) && !calls.every(isSatisfied))
    .map(([name]) => name)
}

function isOutcomeOpen({ driver, attempts, error }: Call): boolean {
  const isLostByAnotherLibrary = driver.name !== '/data-api' && attempts.at(-1)?.mayHaveLostCommit === true
  return (
    isLostByAnotherLibrary ||
    isAmbiguous(error) ||
    (error as { code?: unknown } | undefined)?.code === 'HandlerTimedOut'
  )
}

/** A throttled call can only fail if the caller sent another call before the response arrived. */
const mustBeRetried = (trouble: PlannedFault): boolean =>
  trouble.kind === 'throttling' && (trouble.call === 'next' || trouble.callerContinues !== 'before the response')

const isCommitFault = ({ kind }: PlannedFault): boolean => kind === 'lost commit' || kind === 'lost call'

/** Checks the name because each build has its own class. */
const isAmbiguous = (error: unknown): boolean =>
  error instanceof Error && error.name === 'SqlError' && (error as SqlError).kind === 'ambiguous'

const isStored = (attempt: Attempt | undefined, { stored }: Call): boolean =>
  attempt?.kept.toSorted().join() === stored.toSorted().join()

/** Returns whether the database has exactly the steps of an attempt that finished, in this call or an earlier one. */
const isStoredWhole = (call: Call): boolean =>
  [...call.earlier, call].some(({ attempts }) =>
    attempts.some((attempt) => attempt.hasReturned && isStored(attempt, call)),
  )

/** The library sees neither what a procedure does nor what a second client sends. */
const canUndo = (plan: Plan, steps: readonly Step[]): boolean =>
  steps.some((step) => {
    if (step.kind === 'statement') {
      return step.verb === 'CALL' || (plan.usesSecondClient && step.by === 'second client')
    }
    if (step.kind === 'all') {
      return canUndo(plan, step.members)
    }
    return step.kind === 'savepoint' || ('steps' in step && canUndo(plan, step.steps))
  })

/** Describes a call for a failure message. */
export function describeCall(call: Call): string {
  const { attempts, error, isSkippedAsDuplicate, stored, lockWait, nextTransactions } = call
  const outcome = isSkippedAsDuplicate ? 'skipped a duplicate' : describeEnd(error)
  return [
    ...attempts.map(
      ({ kept, errors }) => `An attempt kept [${kept.join(', ')}], and got [${errors.map(String).join('; ')}].`,
    ),
    ...(lockWait?.timedOutSql ?? []).map((sql) => `This statement timed out: ${sql.slice(0, 80)}`),
    `The call ${outcome}.`,
    ...nextTransactions.map((next) => `A later transaction ${describeEnd(next.error)}.`),
    `The database has [${stored.join(', ')}].`,
  ].join('\n')
}

const describeEnd = (error: unknown): string => (error === undefined ? 'returned' : `threw ${(error as Error).message}`)
