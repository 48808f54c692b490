// Describes a failed message for `onFailure` and the default logger.
import type { ReceivedEvent } from '../../core/model/received-event.js'
import { toFields } from '../../platform/value-types.js'
import { formatErrorWithoutValues, isLocalContext } from './failure-text.js'
import { findEvent, getAttempt, type SqsRecord } from './sqs-record.js'

/** Identifies a message that failed. It contains no payload, so it's safe to log. */
export interface FailedMessage {
  /** The SQS message ID. */
  readonly messageId: string
  /** The event ID. Undefined if the message couldn't be parsed. */
  readonly eventId: string | undefined
  /** The event type. Undefined if the message couldn't be parsed. */
  readonly eventType: string | undefined
}

// This is a class because TypeScript omits a class's getters from a spread, as JavaScript does with these fields.
/** The attempt number and the parsed event. Logging or spreading the message omits them. */
export declare class AttemptDetails {
  /** The attempt number, starting at 1. */
  get attempt(): number | undefined
  /** The parsed event, including its payload. */
  get event(): ReceivedEvent | undefined
}

/**
 * Lets a test call its `onFailure` callback with a `FailedMessage`.
 *
 * @hidden
 */
interface NoAttemptDetails {
  /** The attempt number, starting at 1. */
  readonly attempt?: never
  /** The parsed event, including its payload. */
  readonly event?: never
}

/** A message that failed and will be redelivered. */
export type FailedAttempt = (FailedMessage & AttemptDetails) | (FailedMessage & NoAttemptDetails)

/** Hides `attempt` and `event` from callbacks that log or compare the whole object. */
export function buildFailedAttempt(record: SqsRecord, event: ReceivedEvent | undefined): FailedAttempt {
  // `sqsRecordHandler` doesn't validate its record.
  const fields = toFields(record)
  const attempt = getAttempt(fields) || undefined
  const message = { messageId: String(fields['messageId']), eventId: event?.id, eventType: event?.type }

  for (const [key, hiddenValue] of Object.entries({ attempt, event })) {
    Object.defineProperty(message, key, {
      configurable: true,
      // Use a getter because the console's `%o` format also prints values that aren't enumerable.
      get: () => hiddenValue,
      // A callback might add its own log field with this name.
      set(value: unknown) {
        Object.defineProperty(message, key, { value, enumerable: true, writable: true })
      },
    })
  }
  return message
}

/** Logs what failed and where. Omits any text that may quote the payload, except under the local consumer. */
export function logFailure(error: unknown, message: FailedAttempt, context: unknown): void {
  const summary = formatSummary(message, 'handled')

  const isLocal = isLocalContext(context)
  // With a second argument, the console treats the first as a format string.
  const parts = isLocal ? [summary.replaceAll('%', '%%'), error] : [`${summary} ${formatErrorWithoutValues(error)}`]
  // oxlint-disable-next-line no-console -- the default logger writes to the Lambda log
  console.error(...parts)
}

/**
 * Logs a skipped message because it still uses a delivery attempt and can reach the dead-letter queue without ever
 * failing.
 */
export function logUntried(record: SqsRecord): void {
  const summary = formatSummary(buildFailedAttempt(record, findEvent(record)), 'tried')
  // oxlint-disable-next-line no-console -- as in logFailure
  console.error(`${summary} an earlier message in its FIFO message group failed`)
}

function formatSummary({ messageId, attempt, event }: FailedAttempt, verb: 'handled' | 'tried'): string {
  const details = [
    attempt && `attempt ${attempt}`,
    typeof event?.subject === 'string' && `aggregate ${JSON.stringify(event.subject)}`,
  ]
    .filter(Boolean)
    .join(', ')

  const name = event === undefined ? `Message ${messageId}` : `Event ${event.id} (${event.type})`
  const suffix = details && ` (${details})`
  return `${name} was not ${verb} and will be redelivered${suffix}:`
}
