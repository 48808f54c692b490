import type { Clock } from '../../platform/clock.js'
import type { BodyFormat } from '../model/event.js'
import type { Telemetry } from '../ports/index.js'

/** This event type is reserved for canaries. */
export const CANARY_EVENT_TYPE = 'OutboxCanary'

/** A canary has no ordering key, so it never blocks another event. */
export interface CanaryEvent {
  readonly eventType: string
  readonly destination: string
  /** The payload is JSON text. */
  readonly payload: string
}

export interface CanaryOptions {
  /** The Lambda invocation's event. Unless it's a canary delivered by EventBridge, the function writes new canaries. */
  readonly event: unknown
  readonly installation: string
  /** Names of the destinations to watch. */
  readonly destinations: readonly string[]
  /** Writes the events to the outbox atomically. */
  readonly write: (events: readonly CanaryEvent[]) => Promise<void>
  readonly clock: Pick<Clock, 'epochMs'>
  readonly telemetry: Telemetry
}

/** Reports what one invocation did. */
export type CanaryReport =
  | { readonly kind: 'written'; readonly destinations: readonly string[] }
  | { readonly kind: 'received'; readonly destination: string; readonly ageSeconds: number }
  | { readonly kind: 'ignored' }

/**
 * Writes a canary event for each destination, or measures the age of a delivered canary. Receiving a canary never
 * triggers a write because that would create an infinite loop.
 *
 * @throws SqlError if the events could not be written
 *
 * @example
 * await canary({ event, installation: 'orders', destinations: ['bus'], write, clock, telemetry })
 */
export async function canary(options: CanaryOptions): Promise<CanaryReport> {
  const { event, installation, destinations, write, clock, telemetry } = options
  if (getProperty(event, 'detail-type') !== CANARY_EVENT_TYPE) {
    if (destinations.length > 0) {
      await write(destinations.map((destination) => buildCanaryEvent(installation, destination)))
    }
    telemetry.log('canary-written', { destinations: destinations.join(', ') })
    return { kind: 'written', destinations }
  }

  const received = readCanary(event)
  if (received?.installation !== installation || !destinations.includes(received.destination)) {
    telemetry.log('canary-ignored')
    return { kind: 'ignored' }
  }

  const { destination, writtenAtMs } = received
  // Clamp the age to 0 because clock skew between the database and this function can exceed the delivery latency.
  const ageSeconds = Math.max(0, clock.epochMs() - writtenAtMs) / 1000
  telemetry.metric('CanaryAge', ageSeconds, { destination })
  telemetry.log('canary-received', { destination, ageSeconds })
  return { kind: 'received', destination, ageSeconds }
}

function buildCanaryEvent(installation: string, destination: string): CanaryEvent {
  return { eventType: CANARY_EVENT_TYPE, destination, payload: JSON.stringify({ installation, destination }) }
}

/** Describes an EventBridge event pattern. */
export interface CanaryPattern {
  readonly source: readonly string[]
  readonly 'detail-type': readonly string[]
  readonly detail: Readonly<Record<string, unknown>>
}

/** Returns the pattern of the rule that routes one destination's canaries back to the function. */
export function canaryPattern(canaries: {
  readonly source: string
  readonly installation: string
  readonly destination: string
  readonly format: BodyFormat | undefined
}): CanaryPattern {
  const { source, installation, destination, format } = canaries
  const payload = { installation: [installation], destination: [destination] }
  return {
    source: [source],
    'detail-type': [CANARY_EVENT_TYPE],
    detail: format === 'raw' ? payload : { data: payload },
  }
}

interface ReceivedCanary {
  readonly installation: string
  readonly destination: string
  /** This time comes from the database's clock. */
  readonly writtenAtMs: number
}

/** Parses a canary. With the `raw` format, the time comes from the envelope and has one-second precision. */
function readCanary(event: unknown): ReceivedCanary | null {
  const detail = getProperty(event, 'detail')
  const isCloudEvent = getProperty(detail, 'specversion') !== undefined
  const payload = isCloudEvent ? getProperty(detail, 'data') : detail

  const installation = getProperty(payload, 'installation')
  const destination = getProperty(payload, 'destination')
  const writtenAtMs = Date.parse(String(getProperty(isCloudEvent ? detail : event, 'time')))

  if (typeof installation !== 'string' || typeof destination !== 'string' || Number.isNaN(writtenAtMs)) {
    return null
  }
  return { installation, destination, writtenAtMs }
}

function getProperty(value: unknown, name: string): unknown {
  return typeof value === 'object' && value !== null ? (value as Readonly<Record<string, unknown>>)[name] : undefined
}
