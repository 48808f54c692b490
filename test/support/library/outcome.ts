// What a program can observe of a plan, in a form that two runs of the plan can be compared by.
import { isOverlapping, overlapsThrottledCall, type Plan } from './plans.js'
import type { Call } from './player.js'

/** Messages may change between releases, but these fields may not. */
const ERROR_FIELDS = ['name', 'code', 'kind', 'errorName', 'sqlState', 'errorNumber', 'field']

export async function readOutcome(calls: readonly Call[]) {
  const { database, id } = calls[0]!
  return {
    calls: calls.map(({ attempts, error, isSkippedAsDuplicate, stored }) => ({
      attempts: attempts.length,
      error: describeError(error),
      isSkippedAsDuplicate,
      stored: stored.toSorted(),
    })),
    events: await database.readEvents(id),
  }
}

function describeError(error: unknown): Record<string, unknown> | undefined {
  if (error === undefined) {
    return undefined
  }
  return Object.fromEntries(ERROR_FIELDS.map((field) => [field, (error as Record<string, unknown>)[field]]))
}

/** A deadline interrupts any step, and a fault can hit any of the calls that overlap. */
export function dependsOnTiming({ trouble, steps }: Plan): boolean {
  return (
    trouble.kind === 'deadline' ||
    overlapsThrottledCall(trouble) ||
    (steps.some(isOverlapping) && !['none', 'caller throws'].includes(trouble.kind))
  )
}
