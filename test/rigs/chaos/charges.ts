import { MISSING_CODE, placeOf, type EventAnswer } from './answers.js'
import type { Delivery, SettledEvent } from './evidence.js'
import { faultOf } from './faults.js'

/** Delays between the clocks of database, relay and injector, which are the same computer's. */
const slackMs = 5
/** What a relay records when it never sends an event because it never can. */
export const UNSENDABLE = /^(TooLarge|PayloadTooLarge|MessageTooLarge)/

/** What the SDK calls it: a time-out, or a connection that broke. */
const NO_ANSWER = /^(TimeoutError|E[A-Z]+)$/

interface Witnesses {
  /** All answers by place. */
  readonly answers: ReadonlyMap<string, readonly EventAnswer[]>
  /** Acceptances by destination. */
  readonly accepted: ReadonlyMap<string, readonly EventAnswer[]>
  /** The responses in which nothing was accepted, by destination. Any of them may have led to a pause. */
  readonly failures: ReadonlyMap<string, readonly EventAnswer[]>
  /** By destination. */
  readonly deliveries: ReadonlyMap<string, readonly Delivery[]>
}

/**
 * Settlements whose charge promise 6 does not allow. An attempt may be charged only if the event itself caused it: it was refused for what
 * it is, or its destination accepted another event since this event's last attempt. Throttling is never charged, and neither is a request without an answer. And it must be charged
 * where the relay knew so: beside an accepted entry of the same answer, or if another event was claimed, delivered and settled since.
 */
export function wronglyCharged(
  settled: readonly SettledEvent[],
  answers: readonly EventAnswer[],
  deliveries: readonly Delivery[],
): readonly string[] {
  const accepted = answers.filter(({ kind }) => kind === 'accepted')
  const failures = answers.filter(({ kind, besideAccepted }) => kind !== 'accepted' && !besideAccepted)
  const witnesses: Witnesses = {
    answers: grouped(answers, ({ eventId, destination }) => placeOf(eventId, destination)),
    accepted: grouped(accepted, ({ destination }) => destination),
    failures: grouped(failures, ({ destination }) => destination),
    deliveries: grouped(deliveries, ({ destination }) => destination),
  }
  const lastMs = new Map<string, number>()
  return settled.flatMap((one) => {
    const place = placeOf(one.id, one.destination)
    const { may, must } = chargeOf(one, lastMs.get(place), witnesses)
    lastMs.set(place, one.atMs)
    const reason = one.code ?? 'no code'
    if (one.charged > 1 || (one.charged > 0 && !may))
      return [`event ${place} was charged ${one.charged} for ${reason}, and did not cause it`]
    return one.charged === 0 && must ? [`event ${place} was not charged for ${reason}, though it caused it`] : []
  })
}

/** @param lastMs when its attempt before was settled */
function chargeOf(
  { id, destination, atMs, code, claimedMs, triedMs }: SettledEvent,
  lastMs: number | undefined,
  { answers, accepted, failures, deliveries }: Witnesses,
): { readonly may: boolean; readonly must: boolean } {
  const never = { may: false, must: false }
  if (UNSENDABLE.test(code ?? '')) return never
  const own = (answers.get(placeOf(id, destination)) ?? []).filter(
    (answer) => answer.atMs > (lastMs ?? -Infinity) - slackMs && answer.atMs <= atMs + slackMs,
  )
  const named = own.filter((answer) => answer.code === code)
  const fault = faultOf[code ?? ''] ?? (NO_ANSWER.test(code ?? '') ? 'busy' : 'unclear')
  if (fault === 'busy') return never
  if (fault === 'event') return { may: named.length > 0, must: named.length > 0 }
  // (if this was its first attempt, what counts is what was accepted since a relay has claimed it)
  const sinceMs = lastMs ?? claimedMs ?? atMs
  const may = (accepted.get(destination) ?? []).some(
    (other) => other.eventId !== id && other.atMs >= sinceMs - slackMs && other.atMs <= atMs + slackMs,
  )
  const isBesideAccepted = named.length > 0 && own.every((answer) => answer.code === code && answer.besideAccepted)
  const isKnown =
    triedMs !== null &&
    claimedMs !== null &&
    (deliveries.get(destination) ?? []).some((other) => other.claimedMs > triedMs && other.atMs < claimedMs)
  // The first try that an event gets after a pause is not charged.
  const mayFollowPause = triedMs === null && (failures.get(destination) ?? []).some((other) => other.atMs < (claimedMs ?? atMs))
  return { may, must: may && !mayFollowPause && (isBesideAccepted || isKnown) }
}

function grouped<Value>(values: readonly Value[], keyOf: (value: Value) => string): ReadonlyMap<string, readonly Value[]> {
  const groups = new Map<string, Value[]>()
  for (const value of values) {
    const group = groups.get(keyOf(value))
    if (group === undefined) groups.set(keyOf(value), [value])
    else group.push(value)
  }
  return groups
}

/** Whether an answer refuses the event for what it is. */
export const isItsOwnFault = ({ code }: EventAnswer): boolean => code !== MISSING_CODE && faultOf[code ?? ''] === 'event'
