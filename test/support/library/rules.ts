// What the library promises about a transaction. docs/reference/writing.md and consuming.md state the same exceptions.
import { SqlError } from '../../../src/core/model/errors.js'
import type { Attempt } from './attempt.js'
import type { Plan, Step } from './plans.js'
import type { Call } from './player.js'

/** Each rule returns whether a call satisfies it. */
type Rules = Readonly<Record<string, (call: Call) => boolean>>

const rules: Rules = {
  'a transaction stores either nothing or exactly the successful steps of one attempt': (call) =>
    call.stored.length === 0 || allAttempts(call).some((attempt) => attempt.hasReturned && isStored(attempt, call)),

  'nothing is stored twice': (call) => !isStoredTwice(call),

  // On PostgreSQL, the caller's own commit after a caught error reports success and stores nothing.
  'if the library handles the commit, success means that the data was stored': (call) =>
    call.error !== undefined ||
    !libraryCommits(call) ||
    isStored(findLastAttempt(call.isSkippedAsDuplicate ? allAttempts(call) : call.attempts), call),

  'an error means that nothing was stored, unless the outcome is unknown': (call) =>
    call.error === undefined || call.stored.length === 0 || isOutcomeOpen(call),

  'if nothing failed in the last attempt, it commits': (call) => {
    const last = findLastAttempt(call.attempts)
    if (call.isSkippedAsDuplicate || isOutcomeOpen(call) || call.trouble.kind === 'caller throws') {
      return true
    }
    return (last !== undefined && last.errors.length > 0) || (call.error === undefined && isStored(last, call))
  },

  'nothing fails unless a fault is injected': ({ trouble, attempts }) =>
    attempts.slice(trouble.kind === 'none' ? 0 : 1).every(({ errors }) => errors.length === 0) ||
    trouble.kind === 'deadline',

  'the inbox skips an event if and only if it has a record': ({ attempts, isSkippedAsDuplicate, earlier }) =>
    attempts.every(({ misjudged }) => misjudged.length === 0) && (!isSkippedAsDuplicate || earlier !== undefined),

  'a commit is ambiguous only if no event or record can show its outcome': (call) => {
    if (!isAmbiguous(call.error)) {
      return true
    }
    const hasProof = findLastAttempt(call.attempts)?.kept.some(
      (mark) => mark.startsWith('event') || mark === 'record of message',
    )
    // An event that is missing after a failover shows nothing if a savepoint may have undone it.
    const mayBeUndone = call.plan.role === 'service' && call.stored.length === 0 && canUndo(call.plan, call.plan.steps)
    return hasProof === false || mayBeUndone
  },
}

/** These rules replace the others after MySQL has rolled back and started autocommitting each statement. */
const rulesAfterUnseenDeadlock: Rules = {
  'writes made before the deadlock are not stored': ({ attempts: [first], stored }) =>
    !stored.some((mark) => !mark.startsWith('record') && first?.keptAtDeadlock?.includes(mark)),

  'the library does not run the function again': ({ attempts }) => attempts.length === 1,

  'the inbox does not report success': ({ plan, attempts: [first], error }) =>
    error !== undefined || (plan.role === 'service' && first?.handledDespiteDeadlock.length === 0),

  '/data-api does not report success if the deadlock has undone an event': ({ driver, attempts: [first], error }) =>
    driver.name !== '/data-api' ||
    error !== undefined ||
    !first?.keptAtDeadlock?.some((mark) => mark.startsWith('event')),

  "/data-api doesn't store the events that a consumer's handler writes": ({ driver, plan, stored }) =>
    driver.name !== '/data-api' || plan.role === 'service' || !stored.some((mark) => mark.startsWith('event')),
}

/** These rules replace the others if the caller ends the transaction, which can leave part of the work stored. */
const rulesForEarlyEnds: Rules = {
  'the library does not run the function again after the end': ({ attempts }) =>
    attempts.slice(0, -1).every(({ hasEndedEarly }) => !hasEndedEarly),

  // A ROLLBACK removes the event's record, so statements that autocommit afterward repeat with each delivery.
  'nothing is stored twice, except by a redelivery after a ROLLBACK': (call) =>
    !isStoredTwice(call) || (call.earlier !== undefined && hasControl(call.plan, 'ROLLBACK')),

  'an error that invites a retry means that nothing was stored': ({ error, stored, earlier }) =>
    !invitesRetry(error) || stored.length === (earlier?.stored.length ?? 0),

  'if the first delivery succeeds, its steps were stored': (call) =>
    call.error !== undefined || call.earlier !== undefined || isStored(findLastAttempt(call.attempts), call),

  'a COMMIT as the last step succeeds unless a fault is injected': ({ plan, trouble, error }) =>
    trouble.kind !== 'none' || error === undefined || !hasControl({ steps: plan.steps.slice(-1) }, 'COMMIT'),
}

/** These rules replace the others if the caller restarts the transaction. They apply to the first delivery. */
const rulesForRestarts: Rules = {
  'the library retries only if the first attempt stored nothing': ({ attempts, stored, isSkippedAsDuplicate }) =>
    !isSkippedAsDuplicate && (attempts.length === 1 || !stored.some((mark) => mark.endsWith('of attempt 1'))),

  'an error that invites a retry means that nothing was stored': ({ error, stored }) =>
    !invitesRetry(error) || stored.length === 0,

  // A caller that calls `tx.commit()` can ignore the errors of its remaining steps and still succeed.
  'success means that the last step was stored, unless the caller ignored an error': ({ error, attempts, stored }) => {
    const { errors = [], kept = [] } = findLastAttempt(attempts) ?? {}
    return error !== undefined || errors.length > 0 || stored.includes(kept.at(-1) ?? '')
  },
}

/** Returns the rules violated by a plan's calls. */
export function brokenRules(calls: readonly Call[]): string[] {
  const findViolations = (ruleSet: Rules, call: Call) =>
    Object.entries(ruleSet).flatMap(([name, isSatisfied]) => (isSatisfied(call) ? [] : [name]))
  const [first] = calls
  if (first?.plan.hasRestart === true) {
    return findViolations(rulesForRestarts, first)
  }
  if (first?.plan.steps.some(({ kind }) => kind === 'control') === true) {
    return hadUnseenDeadlock(first) ? [] : calls.flatMap((call) => findViolations(rulesForEarlyEnds, call))
  }
  if (first !== undefined && hadUnseenDeadlock(first)) {
    return findViolations(rulesAfterUnseenDeadlock, first)
  }
  return calls.flatMap((call) => findViolations(rules, call))
}

/** The library only sees errors from `/data-api` and from mysql2 connections that the inbox takes from a pool. */
function hadUnseenDeadlock({ database, driver, plan, trouble, attempts: [first] }: Call): boolean {
  if (database.engine !== 'mysql' || trouble.kind !== 'deadlock' || first?.keptAtDeadlock === undefined) {
    return false
  }
  if (driver.name === '/data-api') {
    return trouble.by === 'second client'
  }
  return plan.role === 'service' || driver.name === 'Kysely'
}

function isOutcomeOpen({ driver, attempts, error }: Call): boolean {
  const isLostByAnotherLibrary = driver.name !== '/data-api' && findLastAttempt(attempts)?.mayHaveLostCommit === true
  return (
    isLostByAnotherLibrary ||
    isAmbiguous(error) ||
    (error as { code?: unknown } | undefined)?.code === 'HandlerTimedOut'
  )
}

const libraryCommits = ({ driver, plan }: Call): boolean => driver.name === '/data-api' || plan.role === 'consumer'
const isAmbiguous = (error: unknown): boolean => error instanceof SqlError && error.kind === 'ambiguous'
const invitesRetry = (error: unknown): boolean =>
  error instanceof SqlError && ['not-executed', 'rolled-back', 'transaction-lost'].includes(error.kind)
const allAttempts = ({ earlier, attempts }: Call): readonly Attempt[] => [...(earlier?.attempts ?? []), ...attempts]
const findLastAttempt = (attempts: readonly Attempt[]): Attempt | undefined => attempts.at(-1)

const isStored = (attempt: Attempt | undefined, { stored }: Call): boolean =>
  attempt?.kept.toSorted().join() === stored.toSorted().join()

const isStoredTwice = ({ stored }: Call): boolean =>
  new Set(stored.map((mark) => mark.replace(/ of attempt \d+/, ''))).size !== stored.length

const hasControl = ({ steps }: Pick<Plan, 'steps'>, action: string): boolean =>
  steps.some((step) => step.kind === 'control' && step.action === action)

/** The library sees neither what a procedure does nor what a second client sends. */
const canUndo = (plan: Plan, steps: readonly Step[]): boolean =>
  steps.some((step) => {
    if (step.kind === 'statement') {
      return step.verb === 'CALL' || (plan.usesSecondClient && step.by === 'second client')
    }
    return step.kind === 'savepoint' || ('steps' in step && canUndo(plan, step.steps))
  })

/** Describes a call for a failure message. */
export function describeCall({ attempts, error, isSkippedAsDuplicate, stored }: Call): string {
  const outcome =
    error === undefined
      ? isSkippedAsDuplicate
        ? 'skipped a duplicate'
        : 'returned'
      : `threw ${(error as Error).message}`
  return [
    ...attempts.map(
      ({ kept, errors }) => `An attempt kept [${kept.join(', ')}], and got [${errors.map(String).join('; ')}].`,
    ),
    `The call ${outcome}.`,
    `The database has [${stored.join(', ')}].`,
  ].join('\n')
}
