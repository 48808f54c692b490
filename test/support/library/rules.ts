// What the library promises about a transaction. limits.ts lists the exceptions.
import type { SqlError } from '../../../src/core/model/errors.js'
import type { Attempt } from './attempt.js'
import { findLimit, hadUnseenDeadlock, hasLeftAbortedConnection, libraryCommits, type OutcomeLimit } from './limits.js'
import type { Plan, PlannedFault, Step } from './plans.js'
import type { Call } from './player.js'

/** Each rule returns whether a call satisfies it. */
type Rules = Readonly<Record<string, (call: Call) => boolean>>

const rules = {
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
    if (
      call.isSkippedAsDuplicate ||
      isOutcomeOpen(call) ||
      call.trouble.kind === 'caller throws' ||
      hasRecordTimedOut(call)
    ) {
      return true
    }
    return (last !== undefined && last.errors.length > 0) || (call.error === undefined && isStored(last, call))
  },

  'nothing fails unless a fault is injected': ({ trouble, attempts }) =>
    attempts
      .slice(trouble.kind === 'none' || mustBeRetried(trouble) ? 0 : 1)
      .every(({ errors, writes }) => errors.length === 0 || errors.some((error) => writes.rejections.has(error))) ||
    trouble.kind === 'deadline',

  'the writer rejects an invalid or oversized write': ({ attempts }) =>
    attempts.every(({ writes }) => !writes.hasAcceptedDefect),

  'the transactions after a timeout commit': ({ nextTransactions }) =>
    nextTransactions.every(({ error, isStored: isNextStored }) => error === undefined && isNextStored),

  // This checks the test itself. Otherwise, a change in a library could disable the fault without anyone noticing.
  'a call that waits for the lock times out': ({ trouble, attempts, lockWait }) =>
    trouble.kind !== 'client timeout' ||
    lockWait?.hasGivenUp === true ||
    (trouble.call !== 'record' && attempts[0]?.hasReachedLock === false),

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
} satisfies Rules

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

const omitRules = (...names: (keyof typeof rules)[]): Rules =>
  Object.fromEntries(Object.entries(rules).filter(([name]) => !(names as string[]).includes(name)))

/** These rules replace the others if a rerun has lost its events and the library can tell. */
const rulesForStoppedReruns: Rules = {
  ...omitRules('if nothing failed in the last attempt, it commits'),
  'a rerun without its events fails': ({ error }) => error !== undefined,
}

/** These rules replace the others if a rerun has lost its events and the library might not notice. */
const rulesForUnnoticedLosses: Rules = {
  'a rerun stores either nothing or everything except its events': ({ attempts, stored, error }) => {
    const rows = findLastAttempt(attempts)?.kept.filter((mark) => !mark.startsWith('event')) ?? []
    return stored.toSorted().join() === (error === undefined ? rows.toSorted().join() : '')
  },
}

/** These rules replace the others if `query_timeout` left a service's transaction or savepoint open. */
const rulesAfterDroppedEnd: Rules = {
  'nothing is stored twice': rules['nothing is stored twice'],
  'the transactions after a timeout commit': (call) =>
    hasLeftAbortedConnection(call) || rules['the transactions after a timeout commit'](call),
}

/** Selects the rules for a call of a plan that ran into a limit. */
const rulesByLimit: Readonly<Record<OutcomeLimit, (call: Call) => Rules>> = {
  restart: ({ earlier }) => (earlier === undefined ? rulesForRestarts : {}),
  earlyEnd: (call) => (hadUnseenDeadlock(call.earlier ?? call) ? {} : rulesForEarlyEnds),
  unseenDeadlock: ({ earlier }) => (earlier === undefined ? rulesAfterUnseenDeadlock : {}),
  stoppedRerun: ({ earlier }) => (earlier === undefined ? rulesForStoppedReruns : rules),
  rerunWithOtherResults: ({ earlier }) => (earlier === undefined ? rulesForUnnoticedLosses : rules),
  rerunWithoutChangedRows: ({ earlier }) => (earlier === undefined ? rulesForUnnoticedLosses : rules),
  rerunAfterCaughtError: ({ earlier }) => (earlier === undefined ? rulesForUnnoticedLosses : rules),
  serviceQueryTimeout: () => rulesAfterDroppedEnd,
}

/** Returns the rules violated by a plan's calls. */
export function brokenRules(calls: readonly Call[]): string[] {
  return calls.flatMap((call) => {
    const limit = findLimit(call.earlier ?? call)
    const ruleSet: Rules = limit === undefined ? rules : rulesByLimit[limit](call)
    return Object.entries(ruleSet).flatMap(([name, isSatisfied]) => (isSatisfied(call) ? [] : [name]))
  })
}

function isOutcomeOpen({ driver, attempts, error }: Call): boolean {
  const isLostByAnotherLibrary = driver.name !== '/data-api' && findLastAttempt(attempts)?.mayHaveLostCommit === true
  return (
    isLostByAnotherLibrary ||
    isAmbiguous(error) ||
    (error as { code?: unknown } | undefined)?.code === 'HandlerTimedOut'
  )
}

/** A throttled call can only fail if the caller sent another call before the response arrived. */
const mustBeRetried = (trouble: PlannedFault): boolean =>
  trouble.kind === 'throttling' && (trouble.call === 'next' || trouble.callerContinues !== 'before the response')

/** Checks the name because each build has its own class. */
const findSqlErrorKind = (error: unknown): string | undefined =>
  error instanceof Error && error.name === 'SqlError' ? (error as SqlError).kind : undefined
const isAmbiguous = (error: unknown): boolean => findSqlErrorKind(error) === 'ambiguous'
const invitesRetry = (error: unknown): boolean =>
  ['not-executed', 'rolled-back', 'transaction-lost'].includes(findSqlErrorKind(error) ?? '')
const hasRecordTimedOut = ({ trouble }: Call): boolean => trouble.kind === 'client timeout' && trouble.call === 'record'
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
