// Turns a failed SQS message into a failure that the inbox stores in the outbox.
import type { ReceivedEvent } from '../../core/model/received-event.js'
import { toFields } from '../../platform/value-types.js'
import { summarizeError, type ErrorSummary } from './error-summary.js'
import type { Inbox, PrunableInbox } from './inbox.js'
import { UUID } from './message-content.js'
import { findDeployedName, findMaxReceiveCount } from './sqs-environment.js'
import { findEvent, getAttempt, type SqsRecord } from './sqs-record.js'
import { findLambdaContext } from './time-limit.js'

const MAX_REPLAY_ID_LENGTH = 255
/** The column is a 32-bit integer. */
const MAX_ATTEMPT = 2 ** 31 - 1

/** Neither method throws. */
export interface SqsRecording {
  /** Records a message whose attempt failed. `event` is undefined if the message has none. */
  failed(error: unknown, record: SqsRecord, event: ReceivedEvent | undefined, context: unknown): Promise<void>
  /** Records a message that returns to the queue without an attempt, if it will move to the dead-letter queue. */
  untried(record: SqsRecord, context: unknown): Promise<void>
}

export function createSqsRecording<Tx>(inbox: Inbox<Tx>, storeErrorMessages: boolean): SqsRecording {
  async function store(summary: ErrorSummary, record: SqsRecord, event: ReceivedEvent, context: unknown) {
    // A wrapper or a test double might have only `handle`.
    const recorder: Partial<PrunableInbox<Tx>> = inbox
    // Use the deployed name because an inbox with the wrong name might be another consumer's.
    const consumer = findDeployedName(context) ?? recorder.consumer
    const replayId: unknown = event.replayid ?? ''
    const isFromOutbox = UUID.test(event.id) && typeof replayId === 'string' && replayId.length <= MAX_REPLAY_ID_LENGTH
    if (consumer === undefined || !isFromOutbox) {
      return
    }

    const { eventSourceARN } = toFields(record)
    const attempt = getAttempt(record)
    const failure = {
      eventId: event.id,
      consumer,
      replayId,
      attempt: Number.isInteger(attempt) && attempt >= 1 && attempt <= MAX_ATTEMPT ? attempt : 1,
      isLast: isLastReceive(record),
      code: summary.code,
      location: summary.location,
      message: storeErrorMessages ? summary.message : undefined,
      queueArn: typeof eventSourceARN === 'string' ? eventSourceARN : undefined,
    }
    await recorder.recordFailure?.(failure, findLambdaContext(context))
  }

  return {
    async failed(error, record, event, context) {
      if (event !== undefined) {
        await store(summarizeError(error), record, event, context)
      }
    },

    async untried(record, context) {
      const event = isLastReceive(record) ? findEvent(record) : undefined
      if (event !== undefined) {
        await store({ code: 'NotTried' }, record, event, context)
      }
    },
  }
}

const isLastReceive = (record: SqsRecord): boolean =>
  getAttempt(record) >= (findMaxReceiveCount(record.eventSourceARN) ?? Infinity)
