// Decides whether redriving a consumer's dead letters could reorder a key or repeat an effect. A redrive can't be
// filtered and doesn't show its messages, so the checks infer them from what the consumer has recorded.
import type { SqlExecutor } from '../../core/ports/index.js'
import { isFifo } from '../../destinations/shared/fifo.js'
import { readKnownConsumers } from '../../store/consumers/known-consumers.js'
import {
  countFailures,
  findDuplicateDeliveries,
  findOvertakenFailures,
  findOvertakenUnhandled,
  findSupersededReplays,
  type RedriveSearch,
} from '../../store/consumers/redrive-checks.js'
import type { ConsumerQueue } from './consumer-queue.js'

/** How many keys or events a refusal names. */
const MAX_EXAMPLES = 10

/** The first few values of a list. */
interface Examples {
  readonly examples: readonly string[]
  readonly hasMore: boolean
}

export type RetryRefusal =
  | { readonly cause: 'shared-dead-letter-queue'; readonly otherQueueUrls: readonly string[] }
  | { readonly cause: 'removed-consumer' }
  /** A running redrive is moving the dead letters to another queue. */
  | { readonly cause: 'other-redrive'; readonly destinationArn: string }
  /** The examples are IDs of events whose failed `--again` replay was followed by one that succeeded. */
  | ({ readonly cause: 'repeated-replay' } & Examples)
  /** The examples are IDs of events whose failed `--again` replay isn't the only delivery that can still be applied. */
  | ({ readonly cause: 'duplicate-deliveries' } & Examples)
  /** The examples are ordering keys. */
  | ({ readonly cause: 'out-of-order' } & Examples)
  /** The examples are IDs of failed events that have left the outbox, so their ordering keys are unknown. */
  | ({ readonly cause: 'expired-events' } & Examples)
  /** The consumer didn't record every dead letter, and isn't declared. */
  | { readonly cause: 'unrecorded-failures' }

/** Returns whether `--out-of-order` overrides a refusal. */
export function isAcceptable({ cause }: RetryRefusal): boolean {
  return cause === 'out-of-order' || cause === 'expired-events' || cause === 'unrecorded-failures'
}

export async function findEventRefusals(
  executor: SqlExecutor,
  schema: string,
  queue: ConsumerQueue,
  deadLetters: number,
): Promise<RetryRefusal[]> {
  const consumer = (await readKnownConsumers(executor, schema)).find(({ name }) => name === queue.consumer)
  if (consumer === undefined) {
    return isFifo(queue.address) ? [{ cause: 'unrecorded-failures' }] : []
  }

  const refusals: RetryRefusal[] = []
  const search = { ...queue, consumer, limit: MAX_EXAMPLES + 1 }
  const replayedIds = await findSupersededReplays(executor, schema, consumer.name, search.limit)
  if (replayedIds.length > 0) {
    refusals.push({ cause: 'repeated-replay', ...toExamples(replayedIds) })
  }

  const duplicateIds = await findDuplicateDeliveries(executor, schema, search, deadLetters)
  if (duplicateIds.length > 0) {
    refusals.push({ cause: 'duplicate-deliveries', ...toExamples(duplicateIds) })
  }

  if (isFifo(queue.address)) {
    refusals.push(...(await findOrderRefusals(executor, schema, search, deadLetters)))
  }
  return refusals
}

async function findOrderRefusals(
  executor: SqlExecutor,
  schema: string,
  search: RedriveSearch,
  deadLetters: number,
): Promise<RetryRefusal[]> {
  const { name, types } = search.consumer
  const isDeclared = types.length > 0
  const failures = await findOvertakenFailures(executor, schema, search)

  // A function that can't start records no failure, but a declared consumer's events still show as unhandled.
  const keys = new Set(failures.keys)
  if (isDeclared && failures.gaveUpEvents < deadLetters) {
    const unhandled = await findOvertakenUnhandled(executor, schema, search)
    unhandled.keys.forEach((key) => keys.add(key))
  }

  const refusals: RetryRefusal[] = []
  if (keys.size > 0) {
    refusals.push({ cause: 'out-of-order', ...toExamples([...keys]) })
  }
  if (failures.expiredIds.length > 0) {
    refusals.push({ cause: 'expired-events', ...toExamples(failures.expiredIds) })
  }
  // Count closed failures too because a discarded or replayed event remains a dead letter.
  if (!isDeclared && (await countFailures(executor, schema, name, deadLetters)) < deadLetters) {
    refusals.push({ cause: 'unrecorded-failures' })
  }
  return refusals
}

function toExamples(values: readonly string[]): Examples {
  return { examples: values.slice(0, MAX_EXAMPLES), hasMore: values.length > MAX_EXAMPLES }
}
