// Describes what has happened to events at their consumers, for the CLI and the console.
import { type CountFormat, pluralize } from '../../platform/text.js'
import type { ConsumerOutcome } from '../../store/consumers/outcome.js'
import type { ConsumerStateName } from '../../store/shared/engine-port.js'
import type { ConsumerSummary, FailureGroup } from '../../store/consumers/summaries.js'
import type { ConsumerAction, ConsumerActionResult } from './change-events.js'
import type { ConsumerCondition } from './condition.js'
import { atLeast, formatAge } from '../format/text.js'

export const stateLabels: Readonly<Record<ConsumerStateName, string>> = {
  failing: 'failing',
  'gave-up': 'gave up',
  unhandled: 'not handled yet',
  handled: 'handled',
  discarded: 'discarded',
}

export const CONSUMERS_UNREADABLE =
  'consumers are not shown because this user cannot read their inbox or failures. Run outbox migrate --inbox as the owner of the inbox. A custom role needs SELECT on inbox_events and consumer_failures'

/** Formats an error, such as `TypeError at stock.mjs:4:92`. */
export function describeError({ errorCode, location }: Pick<FailureGroup, 'errorCode' | 'location'>): string {
  return location === null ? errorCode : `${errorCode} at ${location}`
}

/** Formats an outcome, such as `failing, attempt 5: TypeError at stock.mjs:4:92`. */
export function describeOutcome({ state, attempts, errorCode, location, isPartlyHandled }: ConsumerOutcome): string {
  const parts = [stateLabels[state]]
  if (attempts !== null) {
    parts.push(`attempt ${attempts}`)
  }
  if (isPartlyHandled === true) {
    parts.push('partly handled')
  }
  return parts.join(', ') + (errorCode === null ? '' : `: ${describeError({ errorCode, location })}`)
}

/** Formats a consumer's counts, such as `2 failing for 14 minutes, 1 gave up, 9 not handled yet`. */
export function describeSummary(summary: ConsumerSummary, nowMs: number, format: CountFormat = String): string {
  const { failing, gaveUp, groups, hasMoreFailures, unhandled, unhandledSinceMs, hasMoreUnhandled } = summary
  const formatDuration = (sinceMs: number): string => formatAge((nowMs - sinceMs) / 1000)
  const failurePrefix = atLeast({ isPartial: hasMoreFailures })
  const unhandledPrefix = atLeast({ isPartial: hasMoreUnhandled })

  const parts: string[] = []
  if (failing > 0) {
    const sinceMs = Math.min(...groups.flatMap(({ failingSinceMs }) => failingSinceMs ?? []))
    parts.push(`${failurePrefix}${format(failing)} failing for ${failurePrefix}${formatDuration(sinceMs)}`)
  }
  if (gaveUp > 0) {
    parts.push(`${failurePrefix}${format(gaveUp)} gave up`)
  }
  if (unhandledSinceMs !== null) {
    const age = failing + gaveUp > 0 ? '' : `, the oldest for ${unhandledPrefix}${formatDuration(unhandledSinceMs)}`
    parts.push(`${unhandledPrefix}${format(unhandled)} not handled yet${age}`)
  }

  if (parts.length > 0) {
    return parts.join(', ')
  }
  if (hasMoreFailures) {
    return 'its recent failures have been resolved; older ones were not checked'
  }
  if (hasMoreUnhandled) {
    return 'its recent events have been handled; older ones were not checked'
  }
  return summary.isDeclared ? 'up to date' : 'no failures'
}

/** What to do about a consumer that has no recorded failure. */
export const conditionAdvice: Readonly<Record<Exclude<ConsumerCondition, 'failing' | 'ok'>, string>> = {
  stalled:
    'the consumer is recording neither events nor failures. Check that its function starts, reaches its database and has an enabled event source. See "Consumer lag" in the runbook',
  late: 'the consumer is behind, or these events never reached its handler. See "Consumer lag" in the runbook',
}

/** Explains the error codes that the library assigns, whose fix isn't in the handler. */
export const errorCodeNotes: Readonly<Record<string, string>> = {
  NotTried: 'the handler never ran, usually because an earlier event with the same key failed',
  RecordLocked: 'an earlier attempt still holds the event',
  PartlyHandled:
    'the handler committed part of its work. If you finish that work, discard the event. If you undo it, reopen the event',
}

export function findConsumerRisk({ action, filter }: Pick<ConsumerAction, 'action' | 'filter'>): string | null {
  if (action === 'reopen') {
    return null
  }
  const consequence = 'the consumer never applies these events, and continues with later events that have the same keys'
  return filter.state === 'unhandled'
    ? `${consequence}. That includes any that are still waiting in its queue`
    : consequence
}

/** Formats the main result, such as `1 event discarded. "stock" skips it at its next attempt`. */
export function describeConsumerResult(
  { action, filter }: Pick<ConsumerAction, 'action' | 'filter'>,
  { events, partlyHandled }: ConsumerActionResult,
  { isDryRun, format = String }: { readonly isDryRun: boolean; readonly format?: CountFormat },
): string {
  const consumer = JSON.stringify(filter.consumer)
  const describe = (count: number, noun: string, done: string): string =>
    `${pluralize(count, noun, format)} ${isDryRun ? `would be ${done} for ${consumer}` : done}`
  const pronounFor = (count: number): string => (count === 1 ? 'it' : 'them')

  if (action === 'reopen') {
    const effect = `. ${consumer} runs its handler when it next receives ${pronounFor(events)}`
    return describe(events, 'event', 'reopened') + (isDryRun ? '' : effect)
  }

  const discarded = events - partlyHandled
  const counts = [
    ...(discarded > 0 || events === 0 ? [describe(discarded, 'event', 'discarded')] : []),
    ...(partlyHandled > 0 ? [describe(partlyHandled, 'partly handled event', 'recorded as handled')] : []),
  ]
  const effect = `. ${consumer} skips ${pronounFor(events)} at its next attempt`
  return counts.join(', and ') + (isDryRun || events === 0 ? '' : effect)
}

/** Explains the matching events that an action didn't change, and what remains to be done. */
export function listConsumerNotes(
  { action }: Pick<ConsumerAction, 'action'>,
  { running, unchanged, gaveUp }: ConsumerActionResult,
  format: CountFormat = String,
): string[] {
  // On PostgreSQL, reopening a replayed event also waits for the handlers of other events.
  const notReopened = 'could not be reopened while a handler was running. Try again'
  const notes: readonly (readonly [count: number, singular: string, plural: string])[] = [
    action === 'reopen'
      ? [running.length, notReopened, notReopened]
      : [
          running.length,
          'is being handled right now. Try again when that attempt has ended',
          'are being handled right now. Try again when those attempts have ended',
        ],
    [unchanged.handled, 'has already been handled', 'have already been handled'],
    [unchanged.discarded, 'has already been discarded', 'have already been discarded'],
    [unchanged.notSkipped, 'is neither discarded nor partly handled', 'are neither discarded nor partly handled'],
    [
      unchanged.requiresId,
      'was never tried, is locked or is partly handled, so you can only discard it by its ID',
      'were never tried, are locked or are partly handled, so you can only discard them by their IDs',
    ],
    [unchanged.unknown, 'does not exist or does not match', 'do not exist or do not match'],
  ]
  const lines = notes
    .filter(([count]) => count > 0)
    .map(([count, singular, plural]) => `${pluralize(count, 'event', format)} ${count === 1 ? singular : plural}`)

  if (action === 'discard' && gaveUp > 0) {
    const subject =
      gaveUp === 1
        ? '1 event had given up and remains a dead letter'
        : `${format(gaveUp)} events had given up and remain dead letters`
    lines.push(
      `${subject} until you retry the consumer. The retry clears the "Dead letters" alarm, and also moves the other dead letters`,
    )
  }
  return lines
}
