import type { SqlExecutor } from '../../core/ports/index.js'
import type { Cause } from '../../store/monitor/causes.js'
import { type EventTraits, readFirstAcceptedMs, sampleAccepted, sampleRejected } from '../../store/monitor/samples.js'
import { findSharedTraits, type SharedTraits } from './shared-traits.js'

/** A property that all rejected events have. */
export interface Trait {
  readonly name: keyof EventTraits | 'keyPrefix'
  readonly value: string | number
}

/** Compares events rejected with one error code against events that the destination accepted during the same period. */
export interface Contrast {
  readonly destination: string
  readonly errorCode: string
  /** The number of accepted events that were compared, and the time of the last one. */
  readonly accepted: number
  readonly lastAcceptedMs: number | null
  /** True if an event was accepted between two rejections, which rules out an outage. */
  readonly isInterleaved: boolean
  /** The combination of traits that distinguishes the rejected events, or an empty list if there isn't one. */
  readonly traits: readonly Trait[]
  /** The number of accepted events that have all of these traits too. */
  readonly alike: number
  /** Set if the destination accepted nothing during the incident, but has accepted events since. */
  readonly mayHaveRecovered?: true
}

/** Only the largest incidents are compared because each comparison reads up to 400 events. */
const MAX_CONTRASTS = 5
/** Traits are distinguishing if at most this fraction of accepted events has all of them. */
const RARE_SHARE = 0.1
/** Extends the comparison window after a failure because an invalid event fails on its first attempt. */
const AFTER_FAILURE_MS = 60_000
/**
 * Successes this soon after a rejection don't rule out an outage because those requests may already have been in
 * flight.
 */
const IN_FLIGHT_MS = 1000

export async function readContrasts(
  executor: SqlExecutor,
  schema: string,
  causes: readonly Cause[],
): Promise<readonly Contrast[]> {
  const contrasts: Contrast[] = []
  for (const { destination, errorCode, suspected } of causes) {
    const isSame = (entry: Cause | Contrast): boolean =>
      entry.destination === destination && entry.errorCode === errorCode
    if (errorCode === null || suspected || contrasts.some(isSame) || contrasts.length === MAX_CONTRASTS) {
      continue
    }

    const incident = causes.filter((cause) => isSame(cause) && !cause.suspected)
    const rejected = await sampleRejected(executor, schema, { destination, errorCode })
    if (rejected.length === 0) {
      continue
    }

    // Only compare with events accepted during the incident. Successes before or after an outage would be misleading.
    const fromMs = Math.min(...rejected.map(({ dueMs }) => dueMs))
    const lastTriedMs = Math.max(...rejected.map(({ triedMs }) => triedMs ?? 0))
    const untilMs = lastTriedMs + (incident.some(({ failed }) => failed) ? AFTER_FAILURE_MS : 0)
    const accepted = await sampleAccepted(executor, schema, { destination, fromMs, untilMs })

    const endedMs = Math.max(fromMs, lastTriedMs) + IN_FLIGHT_MS
    const mayHaveRecovered =
      accepted.length === 0 && (await readFirstAcceptedMs(executor, schema, { destination, fromMs: endedMs })) !== null

    const lastAcceptedMs = accepted.length === 0 ? null : Math.max(...accepted.map(({ acceptedMs }) => acceptedMs))
    const isInterleaved = rejected.some(({ triedMs }) => (triedMs ?? Infinity) + IN_FLIGHT_MS < (lastAcceptedMs ?? 0))
    const distinction = findDistinguishingTraits(findCommonTraits(findSharedTraits(incident), rejected), accepted)
    contrasts.push({
      destination,
      errorCode,
      accepted: accepted.length,
      lastAcceptedMs,
      isInterleaved,
      ...distinction,
      ...(mayHaveRecovered && { mayHaveRecovered }),
    })
  }
  return contrasts
}

/** Finds common traits. The type and key are checked for all rejected events, and other traits only for the sample. */
function findCommonTraits(shared: SharedTraits | null, rejected: readonly EventTraits[]): readonly Trait[] {
  const getSampledValue = (name: keyof EventTraits): Trait['value'] | null => {
    const [value = null, ...otherValues] = new Set(rejected.map((event) => event[name]))
    return otherValues.length === 0 ? value : null
  }

  const kindTraits = [
    { name: 'eventType', value: shared?.eventType },
    { name: 'eventVersion', value: getSampledValue('eventVersion') },
    { name: 'aggregateType', value: getSampledValue('aggregateType') },
  ] as const
  // Only use these traits if multiple events were rejected. Any single event differs from the others in its ID or key.
  const entityTraits = [
    { name: 'aggregateId', value: getSampledValue('aggregateId') },
    { name: 'orderingKey', value: shared?.orderingKey },
    { name: 'keyPrefix', value: shared?.keyPrefix },
  ] as const
  return [...kindTraits, ...(rejected.length > 1 ? entityTraits : [])].flatMap(({ name, value }) =>
    value === null || value === undefined ? [] : [{ name, value }],
  )
}

/**
 * Drops traits that nearly all accepted events share, then tests the rest in combination because one alone may not be
 * enough.
 */
function findDistinguishingTraits(
  common: readonly Trait[],
  accepted: readonly EventTraits[],
): Pick<Contrast, 'traits' | 'alike'> {
  const countMatching = (traits: readonly Trait[]): number =>
    accepted.filter((event) => traits.every((trait) => hasTrait(event, trait))).length
  const traits = common.filter((trait) => countMatching([trait]) < (1 - RARE_SHARE) * accepted.length)
  const alike = countMatching(traits)
  return alike <= RARE_SHARE * accepted.length ? { traits, alike } : { traits: [], alike: accepted.length }
}

function hasTrait(event: EventTraits, { name, value }: Trait): boolean {
  return name === 'keyPrefix' ? event.orderingKey?.startsWith(String(value)) === true : event[name] === value
}
