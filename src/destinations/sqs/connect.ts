import { SQSClient, type SQSClientConfig, GetQueueAttributesCommand, SendMessageBatchCommand } from '@aws-sdk/client-sqs'
import type { Publisher } from '../../core/ports/index.js'
import { regionOptionOf } from '../shared/arn.js'
import { answersById, entryId } from '../shared/batch-answers.js'
import {
  parseBytes,
  SIZE_ATTRIBUTE,
  ownLimit,
  requestLimits,
  serviceLimit,
  settingLimit,
  smallestLimit,
} from '../shared/byte-limit.js'
import { type EventFaults, failedRequest } from '../shared/classify.js'
import { withBodyDeadline } from '../shared/body-deadline.js'
import { clientDefaults, type ClientSettings } from '../shared/client-defaults.js'
import type { Connect } from '../shared/connection.js'
import type { Description } from '../shared/destination-check.js'
import { MESSAGE_LIMITS } from '../shared/message-limits.js'
import { withoutInvocationTrace } from '../shared/trace-header.js'
import { encodeEntry, type SqsEntry } from './entry.js'
import type { SqsDestination } from './kind.js'

/** Entries of a SendMessageBatch (SQS quotas, "Batched message request"). */
export const MAX_ENTRIES = 10

/** The SQS errors that an event's content causes (API reference of SendMessageBatch, "Errors", and common errors). */
const SQS_EVENT_FAULTS: EventFaults = {
  codes: new Set([
    'BatchEntryIdsNotDistinct',
    'BatchRequestTooLong',
    'EmptyBatchRequest',
    'InvalidAttributeName',
    'InvalidAttributeValue',
    'InvalidBatchEntryId',
    'InvalidMessageContents',
    'InvalidParameterCombination',
    'InvalidParameterValue',
    'MessageTooLong',
    'MissingParameter',
    'RequestEntityTooLarge',
    'TooManyEntriesInBatchRequest',
  ]),
  installationFields: /queue ?(url|name|type)/i,
}

export const connect: Connect<SqsDestination> = (destination, { source, requestTimeoutMs }) => {
  const client = createSqsClient({ requestTimeoutMs }, regionOptionOf(destination.queueUrl))
  return {
    describe: (signal) => describeQueue(client, destination.queueUrl, signal),
    publisher: (state) => createSqsPublisher({ client, destination, source, ownMaxBytes: state?.maxBytes }),
  }
}

/**
 * An SQS client as the publisher needs it: one attempt a call, timeouts that throw.
 *
 * The queue's URL names the queue and nothing else: where requests go is a matter of the region or the standard endpoint
 * variables, which the SDK would otherwise override with the URL's host. And digests of the service's answer are not
 * checked: the SDK checks them after the messages are sent, and throws for all of them; TLS guards the way.
 *
 * @param overrides - region, credentials or endpoint, where the environment does not give them
 *
 * @example
 * const client = createSqsClient({ requestTimeoutMs: 5000 })
 */
export function createSqsClient(
  settings: ClientSettings,
  overrides: Pick<SQSClientConfig, 'region' | 'credentials' | 'endpoint'> = {},
): SQSClient {
  const client = new SQSClient({ ...clientDefaults(settings), useQueueUrlAsEndpoint: false, md5: false, ...overrides })
  return withoutInvocationTrace(withBodyDeadline(client, settings))
}

/** Reads a queue's ARN and maximum message size. Throws the client's errors. */
export async function describeQueue(
  client: Pick<SQSClient, 'send'>,
  queueUrl: string,
  abortSignal: AbortSignal,
): Promise<Description> {
  const command = new GetQueueAttributesCommand({ QueueUrl: queueUrl, AttributeNames: [SIZE_ATTRIBUTE, 'QueueArn'] })
  const { Attributes } = await client.send(command, { abortSignal })
  return { arn: Attributes?.['QueueArn'], maxBytes: parseBytes(Attributes?.[SIZE_ATTRIBUTE]) }
}

export interface SqsPublisherOptions {
  /** See `createSqsClient`: a client that retries by itself would send neighbours twice. */
  readonly client: Pick<SQSClient, 'send'>
  readonly destination: SqsDestination
  /** The CloudEvents source of every message. */
  readonly source: string
  /** Bytes that the queue takes by its own attribute (`describeQueue`). Without it the service's 1,048,576 hold. */
  readonly ownMaxBytes?: number | undefined
}

/**
 * Publishes to one SQS queue, standard or FIFO, by SendMessageBatch.
 *
 * @example
 * const publisher = createSqsPublisher({ client: createSqsClient({ requestTimeoutMs: 5000 }), destination, source: 'orders' })
 */
export function createSqsPublisher({ client, destination, source, ownMaxBytes }: SqsPublisherOptions): Publisher<SqsEntry> {
  const { maxBytes } = MESSAGE_LIMITS.sqs
  const limit = smallestLimit(serviceLimit('SQS', maxBytes), ownLimit(ownMaxBytes), settingLimit(destination.maxBytes))
  return {
    resource: destination.queueUrl,
    limits: requestLimits(MAX_ENTRIES, limit),
    prepare: (event) => encodeEntry(event, destination, source, limit),
    publish: async (messages) => {
      const Entries = messages.map(({ entry }, index) => ({ ...entry, Id: entryId(index) }))
      try {
        const answer = await client.send(new SendMessageBatchCommand({ QueueUrl: destination.queueUrl, Entries }))
        return { kind: 'answered', entries: answersById(SQS_EVENT_FAULTS, answer, messages.length) }
      } catch (error) {
        return failedRequest(SQS_EVENT_FAULTS, error, messages.length)
      }
    },
  }
}
