// Decides what has happened to an event at a consumer, from its inbox records and its failures.
import type { ConsumerStateName } from '../shared/engine-port.js'
import { MARKER_PREFIX, SKIP_PREFIX } from '../shared/inbox-port.js'

/** The code of an event whose handler committed part of its work and then failed. */
export const PARTLY_HANDLED = 'PartlyHandled'
/** These failures say nothing about the event itself, so only an operator who names it can discard it. */
export const CODES_REQUIRING_ID: readonly string[] = ['NotTried', 'RecordLocked', PARTLY_HANDLED]

/** An event's state at one consumer. */
export interface ConsumerOutcome {
  readonly name: string
  readonly state: ConsumerStateName
  /** The message's receive count at its latest failure. Null unless a recorded failure is open. */
  readonly attempts: number | null
  /** Null unless the state is `failing` or `gave-up`. */
  readonly errorCode: string | null
  /** The file, line and column that threw the error, if known. */
  readonly location: string | null
  /** Set if the handler committed part of its work. */
  readonly isPartlyHandled?: true
}

/** A row of `inbox_events`, which is a record or a marker. */
export interface InboxEntry {
  readonly replayId: string
  readonly handledAtUs: number
}

/** A row of `consumer_failures`, without its message. */
export interface RecordedFailure {
  readonly replayId: string
  readonly attempts: number
  readonly firstAtMs: number
  readonly lastAtMs: number
  readonly gaveUp: boolean
  readonly errorCode: string
  readonly location: string | null
}

/** What the database has about one event at one consumer. */
export interface ConsumerFacts {
  readonly entries: readonly InboxEntry[]
  readonly failures: readonly RecordedFailure[]
}

/** Returns null if the consumer has neither recorded the event nor failed on it. */
export function resolveOutcome(name: string, { entries, failures }: ConsumerFacts): ConsumerOutcome | null {
  const hasEntry = (replayId: string): boolean => entries.some((entry) => entry.replayId === replayId)
  const records = entries.filter(isRecord)
  const isPartlyHandled = records.some((record) => isUnfinished(record, entries))

  const [failure] = failures
    .filter(({ replayId }) => !hasEntry(replayId) || hasEntry(MARKER_PREFIX + replayId))
    .toSorted((a, b) => b.lastAtMs - a.lastAtMs)
  if (failure !== undefined || isPartlyHandled) {
    return {
      name,
      state: failure?.gaveUp === true ? 'gave-up' : 'failing',
      attempts: failure?.attempts ?? null,
      errorCode: failure?.errorCode ?? PARTLY_HANDLED,
      location: failure?.location ?? null,
      ...(isPartlyHandled && { isPartlyHandled }),
    }
  }

  if (records.length === 0) {
    return null
  }
  return buildPlainOutcome(name, records.every((record) => isSkip(record, entries)) ? 'discarded' : 'handled')
}

/** Builds an outcome that has no failure. */
export function buildPlainOutcome(name: string, state: ConsumerStateName): ConsumerOutcome {
  return { name, state, attempts: null, errorCode: null, location: null }
}

/** Returns whether a handler has applied the event, but one of its `--again` replays is skipped or partly handled. */
export function isOnlyReplayMissing(entries: readonly InboxEntry[]): boolean {
  const { applied = [], marked = [] } = Object.groupBy(entries.filter(isRecord), (record) =>
    isSkip(record, entries) || isUnfinished(record, entries) ? 'marked' : 'applied',
  )
  return applied.length > 0 && marked.some(({ replayId }) => replayId !== '')
}

/** A marker means nothing without its record, and pruning can delete the record first. */
const isRecord = ({ replayId }: InboxEntry): boolean =>
  !replayId.startsWith(SKIP_PREFIX) && !replayId.startsWith(MARKER_PREFIX)

const isUnfinished = (record: InboxEntry, entries: readonly InboxEntry[]): boolean =>
  entries.some(({ replayId }) => replayId === MARKER_PREFIX + record.replayId)

/** Compares the times because pruning can leave a marker behind, and a handler can then record the event. */
export function isSkip(record: InboxEntry, entries: readonly InboxEntry[]): boolean {
  return entries.some(
    ({ replayId, handledAtUs }) => replayId === SKIP_PREFIX + record.replayId && handledAtUs === record.handledAtUs,
  )
}

export const hasOpenFailure = ({ state }: ConsumerOutcome): boolean => state === 'failing' || state === 'gave-up'
