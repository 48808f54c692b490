// Reads Temporal values without the `Temporal` global, so polyfills and values from other realms work too.
import { toFields } from './value-types.js'

const NANOSECONDS_PER_MS = 1_000_000n

/** A `Temporal.Instant` or `Temporal.ZonedDateTime`. The type is structural so that you don't need Temporal's types. */
export interface TemporalInstant {
  /** The time since January 1, 1970, in UTC. */
  readonly epochNanoseconds: bigint
}

/** Returns whether the value is an exact time. Temporal's types without a time zone, such as `PlainDate`, aren't. */
export function isTemporalInstant(value: unknown): value is TemporalInstant {
  return typeof toFields(value)['epochNanoseconds'] === 'bigint'
}

/** Formats an instant as ISO 8601 in UTC. Truncates it to microseconds, which is the most that a database stores. */
export function formatInstant({ epochNanoseconds }: TemporalInstant): string {
  // The remainder is negative before 1970.
  const nanoseconds = ((epochNanoseconds % NANOSECONDS_PER_MS) + NANOSECONDS_PER_MS) % NANOSECONDS_PER_MS
  const date = new Date(Number((epochNanoseconds - nanoseconds) / NANOSECONDS_PER_MS))
  const microseconds = String(nanoseconds / 1_000n).padStart(3, '0')
  return date.toISOString().replace('Z', `${microseconds}Z`)
}
