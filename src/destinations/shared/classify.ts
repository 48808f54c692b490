import type { EntryAnswer, Fault, PublishAnswer } from '../../core/model/outcome.js'
import { isConfiguration, isThrottling, plainCode } from './fault-codes.js'

/** The longest backoff that a destination can ask for, so that one mistaken response does not stop delivery for days. */
export const MAX_RETRY_AFTER_MS = 3_600_000

/** The errors with which a service rejects an event's content. Codes are normalized by `plainCode`. */
export interface EventFaults {
  /** The error codes that no retry can fix. */
  readonly codes: ReadonlySet<string>
  /**
   * Matches a reason that names a field which the installation sets, the same for every event: then it is no event's fault,
   * whatever the code.
   */
  readonly installationFields: RegExp
}

/**
 * Classifies an entry that a service refused.
 *
 * @param senderFault - SQS and SNS: the service says that repeating it is pointless
 */
export function refusedEntry(
  faults: EventFaults,
  entry: { readonly code: string | undefined; readonly message: string | undefined; readonly senderFault?: boolean | undefined },
): EntryAnswer {
  const code = entry.code ?? 'Unknown'
  const reason = oneLine(entry.message, code)
  if (isThrottling(plainCode(code))) return { kind: 'refused', fault: 'busy', throttled: true, code, reason }
  return { kind: 'refused', fault: entryFault(faults, plainCode(code), reason, entry.senderFault === true), code, reason }
}

function entryFault(faults: EventFaults, plain: string, reason: string, senderFault: boolean): Fault {
  const isEvents = (faults.codes.has(plain) || senderFault) && !isConfiguration(plain) && !faults.installationFields.test(reason)
  return isEvents ? 'event' : 'unclear'
}

/**
 * Classifies what an SDK client threw for a request.
 *
 * A status of 400 that no table knows may be an event's fault or not. Such a request is halved too, but an event that is refused alone
 * gets the fault `unclear`. So no event can block its destination, and no unknown fault of a destination can fail every event.
 *
 * @param entries - how many entries the request had
 */
export function failedRequest(faults: EventFaults, error: unknown, entries: number): PublishAnswer {
  const { codes, status, message } = readError(error)
  const [code] = codes
  const reason = oneLine(message, code)
  const plain = codes.map(plainCode)
  const destinationFault = { kind: 'destination-fault', fault: 'unclear', code, reason } as const
  if (plain.some(isThrottling) || status === 429) return { ...destinationFault, fault: 'busy', throttled: true }
  if (plain.some(isConfiguration) || reason === 'Region is missing') return destinationFault
  if (status === undefined || codes.includes('TimeoutError')) return { ...destinationFault, fault: 'busy' } // no answer, or not all of it
  // none that could be read, or the service's own fault; 408 asks to come back
  if (status < 400 || status >= 500 || [401, 403, 404, 405, 408].includes(status)) return destinationFault
  const isAboutEvents = plain.some((name) => faults.codes.has(name)) || status === 413 // 413: it is too long
  if (isAboutEvents && faults.installationFields.test(reason)) return destinationFault
  if (!isAboutEvents && entries === 1) return { kind: 'answered', entries: [{ kind: 'refused', fault: 'unclear', code, reason }] }
  return { kind: 'request-fault', code, reason }
}

/** Reduces an SDK error to a code and a one-line reason. */
export function describeFailure(error: unknown): { readonly code: string; readonly reason: string } {
  const { codes, message } = readError(error)
  return { code: codes[0], reason: oneLine(message, codes[0]) }
}

interface ReadError {
  /** The primary error code, followed by its aliases. */
  readonly codes: readonly [string, ...string[]]
  /** The HTTP status, or undefined if there was no response. */
  readonly status: number | undefined
  readonly message: string
}

function readError(error: unknown): ReadError {
  const { name, code, Code, message, $metadata } = (typeof error === 'object' && error !== null ? error : {}) as {
    readonly [Field in 'name' | 'code' | 'Code' | 'message']?: unknown
  } & { readonly $metadata?: { readonly httpStatusCode?: number } }
  const known = [code, name, Code].filter((value): value is string => typeof value === 'string' && value !== '')
  return {
    codes: [known[0] ?? 'Unknown', ...known.slice(1)],
    status: $metadata?.httpStatusCode,
    message: typeof message === 'string' ? message : '',
  }
}

/**
 * The first line of a service's message (a signature mismatch goes on with the request's headers, session token included),
 * without values that a validation error quotes: they are the payload.
 */
function oneLine(message: string | undefined, fallback: string): string {
  const line = (message ?? '')
    .replace(/Value '[^]*' (?=at ')/, 'Value ')
    .split(/[\r\n]/, 1)
    .join('')
    .trim()
  return line === '' ? fallback : line
}
