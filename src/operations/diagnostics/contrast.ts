import type { SqlExecutor } from '../../core/ports/index.js'
import type { Cause } from '../../store/monitor/causes.js'
import { type EventTraits, sampleAccepted, sampleRejected } from '../../store/monitor/samples.js'
import { sharedTraitsOf, type SharedTraits } from './shared-traits.js'

/** A property that all rejected events have. */
export interface Trait {
  readonly name: keyof EventTraits | 'keyPrefix'
  readonly value: string | number
}

/** Compares the events that a destination rejects with one error code and those that it has accepted meanwhile. */
export interface Contrast {
  readonly destination: string
  readonly errorCode: string
  /** The number of accepted events that were compared, and the time of the last one. */
  readonly accepted: number
  readonly lastAcceptedMs: number | null
  /** True if it accepted that event between two rejections, which it does not do in an outage. */
  readonly isInterleaved: boolean
  /** Together, these set the rejected events apart. The list is empty if nothing does. */
  readonly traits: readonly Trait[]
  /** The number of accepted events that have all of these traits too. */
  readonly alike: number
}

/** Each comparison takes two queries, for up to 200 events of each kind, so only the largest incidents get one. */
const MAX_CONTRASTS = 5
/** Traits set events apart if at most this share of the accepted events has them all. */
const RARE_SHARE = 0.1
/** An invalid event fails at its first attempt, so it is also compared with the events that were accepted this soon after. */
const AFTER_FAILURE_MS = 60_000
/** Requests that were in flight when an outage began may still be accepted this long after its first rejection. */
const IN_FLIGHT_MS = 1000

export async function readContrasts(
  executor: SqlExecutor,
  schema: string,
  causes: readonly Cause[],
): Promise<readonly Contrast[]> {
  const contrasts: Contrast[] = []
  for (const { destination, errorCode, suspected } of causes) {
    const isSame = (one: Cause | Contrast): boolean => one.destination === destination && one.errorCode === errorCode
    if (errorCode === null || suspected || contrasts.some(isSame) || contrasts.length === MAX_CONTRASTS) continue
    const incident = causes.filter((cause) => isSame(cause) && !cause.suspected)
    const rejected = await sampleRejected(executor, schema, { destination, errorCode })
    if (rejected.length === 0) continue

    // What was accepted before an outage or after it says nothing about the events that it hit.
    const fromMs = Math.min(...rejected.map(({ dueMs }) => dueMs))
    const lastTriedMs = Math.max(...rejected.map(({ triedMs }) => triedMs ?? 0))
    const untilMs = lastTriedMs + (incident.some(({ failed }) => failed) ? AFTER_FAILURE_MS : 0)
    const accepted = await sampleAccepted(executor, schema, { destination, fromMs, untilMs })
    const lastAcceptedMs = accepted.length === 0 ? null : Math.max(...accepted.map(({ acceptedMs }) => acceptedMs))
    const isInterleaved = rejected.some(({ triedMs }) => (triedMs ?? Infinity) + IN_FLIGHT_MS < (lastAcceptedMs ?? 0))
    const apart = setApart(commonTraits(sharedTraitsOf(incident), rejected), accepted)
    contrasts.push({ destination, errorCode, accepted: accepted.length, lastAcceptedMs, isInterleaved, ...apart })
  }
  return contrasts
}

/** The type and the key are known for all rejected events, and the other traits for the sample. */
function commonTraits(shared: SharedTraits | null, rejected: readonly EventTraits[]): readonly Trait[] {
  const sampled = (name: keyof EventTraits): Trait['value'] | null => {
    const [value = null, ...others] = new Set(rejected.map((event) => event[name]))
    return others.length === 0 ? value : null
  }
  const ofKind = [
    { name: 'eventType', value: shared?.eventType },
    { name: 'eventVersion', value: sampled('eventVersion') },
    { name: 'aggregateType', value: sampled('aggregateType') },
  ] as const
  // A single event always differs from others in these.
  const ofEntity = [
    { name: 'aggregateId', value: sampled('aggregateId') },
    { name: 'orderingKey', value: shared?.orderingKey },
    { name: 'keyPrefix', value: shared?.keyPrefix },
  ] as const
  return [...ofKind, ...(rejected.length > 1 ? ofEntity : [])].flatMap(({ name, value }) =>
    value === null || value === undefined ? [] : [{ name, value }],
  )
}

/** A trait that nearly all accepted events have too explains nothing. Two can explain together what neither does alone. */
function setApart(common: readonly Trait[], accepted: readonly EventTraits[]): Pick<Contrast, 'traits' | 'alike'> {
  const countWith = (traits: readonly Trait[]): number =>
    accepted.filter((event) => traits.every((trait) => has(event, trait))).length
  const traits = common.filter((trait) => countWith([trait]) < (1 - RARE_SHARE) * accepted.length)
  const alike = countWith(traits)
  return alike <= RARE_SHARE * accepted.length ? { traits, alike } : { traits: [], alike: accepted.length }
}

function has(event: EventTraits, { name, value }: Trait): boolean {
  return name === 'keyPrefix' ? event.orderingKey?.startsWith(String(value)) === true : event[name] === value
}
