// The wording of `outbox retry --consumer`. The console's page can import this module.
import { type CountFormat, pluralize } from '../../platform/text.js'
import type { RetryRefusal } from './retry-refusals.js'
import { formatFlag } from '../format/command-line.js'
import { quoteUnlessPlain, shortTarget } from '../format/text.js'

const MAX_QUEUE_NAMES = 5

export interface RefusalText {
  /** A sentence that starts in lowercase and has no final period. */
  readonly problem: string
  /** One or more sentences, without the final period. */
  readonly fix: string
}

export function describeRefusal(
  refusal: RetryRefusal,
  { consumer, queueArn }: { readonly consumer: string; readonly queueArn: string },
): RefusalText {
  const name = JSON.stringify(consumer)
  const discard = `outbox discard ${formatFlag('--consumer', consumer)} --id`

  switch (refusal.cause) {
    case 'shared-dead-letter-queue': {
      const queues = refusal.otherQueueUrls.map(shortTarget)
      const list = formatExamples({
        examples: queues.slice(0, MAX_QUEUE_NAMES),
        hasMore: queues.length > MAX_QUEUE_NAMES,
      })
      return {
        problem: `other queues use the same dead-letter queue (${list}), so a retry would send their messages to ${name}`,
        fix: 'Give each queue its own dead-letter queue. To return the current messages to their own queues, start a redrive in SQS without a destination',
      }
    }
    case 'removed-consumer':
      return {
        problem: `the destination ${name} is no longer configured, so its queue might have no consumer`,
        fix: `See "A consumer was removed or replaced" in the runbook. If a function still reads the queue, specify ${formatFlag('--queue', queueArn)}`,
      }
    case 'other-redrive':
      return {
        problem: `a running redrive is moving the dead letters to another queue, ${refusal.destinationArn}`,
        fix: 'Wait until it finishes, or cancel it in SQS',
      }
    case 'repeated-replay':
      return {
        problem: `a retry would apply these events again because a replay with --again failed and a later one succeeded: ${formatExamples(refusal)}`,
        fix: `First discard the failed replays with ${discard}`,
      }
    case 'duplicate-deliveries':
      return {
        problem: `a retry could apply these events more than once because a replay with --again failed, and the original or another replay is unhandled too: ${formatExamples(refusal)}`,
        fix: `First discard the failed deliveries with ${discard}. Then replay each event that still needs to be applied with --again, and retry`,
      }
    case 'out-of-order':
      return {
        problem: `a retry could apply events out of order because later events with these keys have reached ${name}: ${formatExamples(refusal)}`,
        fix: `To see a key's events, run outbox list ${formatFlag('--consumer', consumer)} --key <key>. If the consumer can apply them in any order, add --out-of-order. Otherwise, choose a repair in docs/operate/consumer-failures.md#fix-the-cause-and-retry`,
      }
    case 'expired-events':
      return {
        problem: `the order of these failed events cannot be checked because they are no longer in the outbox: ${formatExamples(refusal)}`,
        fix: `Discard them with ${discard}, or check the consumer's data and add --out-of-order`,
      }
    case 'unrecorded-failures':
      return {
        problem: `the order of the dead letters cannot be checked because ${name} has not recorded a failure for each of them, and is not in alarms.consumers`,
        fix: "Check the consumer's name. If it can apply these events after later events with the same key, add --out-of-order",
      }
  }
}

/** Describes a retry's result, such as `1 dead letter moved to the queue of "stock"`. */
export function describeMoved(consumer: string, count: number, verb: string, format: CountFormat = String): string {
  return `${pluralize(count, 'dead letter', format)} ${verb} to the queue of ${JSON.stringify(consumer)}`
}

export function describeNoDeadLetters(consumer: string): string {
  return `${JSON.stringify(consumer)} has no dead letters to move. SQS automatically retries the events that are still failing`
}

/** Describes the dead letters that a retry doesn't reach. */
export function describeUnreached({
  hiddenDeadLetters,
  otherQueueArn,
}: {
  readonly hiddenDeadLetters: number
  readonly otherQueueArn: string | null
}): string[] {
  const notes: string[] = []
  if (hiddenDeadLetters > 0) {
    notes.push(
      `${pluralize(hiddenDeadLetters, 'dead letter')} ${hiddenDeadLetters === 1 ? 'is' : 'are'} hidden because someone is reading the dead-letter queue. Retry again after the visibility timeout`,
    )
  }
  if (otherQueueArn !== null) {
    notes.push(
      `the consumer's latest failure came from another queue. To retry its dead letters, specify ${formatFlag('--queue', otherQueueArn)}`,
    )
  }
  return notes
}

function formatExamples({
  examples,
  hasMore,
}: {
  readonly examples: readonly string[]
  readonly hasMore: boolean
}): string {
  return `${examples.map(quoteUnlessPlain).join(', ')}${hasMore ? ' and more' : ''}`
}
