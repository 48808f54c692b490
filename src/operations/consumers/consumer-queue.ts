import { ConfigurationError } from '../../core/model/errors.js'
import type { SqlExecutor } from '../../core/ports/index.js'
import { isSameQueue, parseQueueAddress } from '../../destinations/sqs/queue-address.js'
import { readKnownConsumers } from '../../store/consumers/known-consumers.js'
import { type ConsumerSources, findLatestQueueArn } from '../../store/consumers/redrive-checks.js'
import { readDestinations } from '../../store/meta/destinations.js'
import { buildUnknownNameError } from '../actions/destination-name.js'

/** What the outbox knows about the queue that a consumer reads from. */
export interface ConsumerQueue extends ConsumerSources {
  readonly consumer: string
  /** The queue's ARN or URL. */
  readonly address: string
  readonly latestFailureArn: string | null
  /** Whether the queue belonged to a consumer that has been removed, and the operator didn't choose it. */
  readonly isAbandoned: boolean
}

/**
 * Finds a consumer's queue. Unless `queueArn` specifies it, it's the destination with the consumer's name or else the
 * queue of the consumer's latest failure.
 *
 * @throws ConfigurationError if `queueArn` is invalid, or if it's missing and the outbox doesn't know the queue
 */
export async function findConsumerQueue(
  executor: SqlExecutor,
  schema: string,
  { consumer, queueArn }: { readonly consumer: string; readonly queueArn?: string | undefined },
): Promise<ConsumerQueue> {
  if (queueArn !== undefined && !isQueueArn(queueArn)) {
    throw new ConfigurationError(
      '--queue',
      `--queue is ${JSON.stringify(queueArn)}, but must be the ARN of the consumer's queue (arn:aws:sqs:<region>:<account>:<name>)`,
    )
  }

  const destinations = (await readDestinations(executor, schema)).map((row) => ({ ...row, target: row.target ?? '' }))
  const queues = destinations.filter(({ target }) => parseQueueAddress(target) !== undefined)
  const namesake = queues.find(({ name }) => name === consumer)
  const recordedArn = await findLatestQueueArn(executor, schema, consumer)
  const latestFailureArn = recordedArn !== null && isQueueArn(recordedArn) ? recordedArn : null

  const configuredUrl = namesake?.configured === true ? namesake.target : undefined
  const address = queueArn ?? configuredUrl ?? latestFailureArn ?? namesake?.target
  if (address === undefined) {
    throw await explainUnknownQueue(executor, schema, consumer)
  }

  const direct = queues.filter(({ target }) => isSameQueue(target, address))
  const hasOwnDestination = namesake !== undefined && direct.includes(namesake)
  // A consumer with its own destination doesn't subscribe to a bus or topic.
  const shared = hasOwnDestination ? [] : destinations.filter((destination) => !queues.includes(destination))
  return {
    consumer,
    address,
    latestFailureArn,
    isAbandoned: queueArn === undefined && hasOwnDestination && !direct.some(({ configured }) => configured),
    directDestinations: direct.map(({ name }) => name),
    sharedDestinations: shared.map(({ name }) => name),
  }
}

async function explainUnknownQueue(executor: SqlExecutor, schema: string, consumer: string): Promise<Error> {
  const names = (await readKnownConsumers(executor, schema)).map(({ name }) => name)
  if (names.length > 0 && !names.includes(consumer)) {
    const advice = ". For a consumer with another inbox, specify its queue's ARN with --queue"
    return buildUnknownNameError('--consumer', consumer, names, `which has no inbox in schema "${schema}"`, advice)
  }
  return new ConfigurationError(
    '--queue',
    `the queue of ${JSON.stringify(consumer)} is unknown because no SQS destination has that name and the consumer has not recorded a failure. ` +
      "Check the consumer's name, or specify its queue's ARN with --queue",
  )
}

const isQueueArn = (text: string): boolean => text.startsWith('arn:') && parseQueueAddress(text) !== undefined
