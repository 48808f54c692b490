import { SNSClient, type SNSClientConfig, GetTopicAttributesCommand, PublishBatchCommand } from '@aws-sdk/client-sns'
import { LIMIT_SOURCE } from '../../core/model/stored-texts.js'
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
import { encodeEntry, type SnsEntry } from './entry.js'
import type { SnsDestination } from './kind.js'

/** Entries of a PublishBatch (API reference of PublishBatch). */
export const MAX_ENTRIES = 10

/** The SNS errors that an event's content causes (API reference of PublishBatch, "Errors", and common errors). */
const SNS_EVENT_FAULTS: EventFaults = {
  codes: new Set([
    'BatchEntryIdsNotDistinct',
    'BatchRequestTooLong',
    'EmptyBatchRequest',
    'InvalidBatchEntryId',
    'InvalidParameter',
    'InvalidParameterValue',
    'MissingParameter',
    'ParameterValueInvalid',
    'RequestEntityTooLarge',
    'TooManyEntriesInBatchRequest',
    'Validation',
  ]),
  // the topic is a setting, and with it whether it is FIFO
  installationFields: /(topic|target) ?arn|topic ?name/i,
}

export const connect: Connect<SnsDestination> = (destination, { source, requestTimeoutMs }) => {
  const client = createSnsClient({ requestTimeoutMs }, regionOptionOf(destination.topicArn))
  return {
    describe: (signal) => describeTopic(client, destination.topicArn, signal),
    publisher: (state) => createSnsPublisher({ client, destination, source, ownMaxBytes: state?.maxBytes }),
  }
}

/**
 * An SNS client as the publisher needs it: one attempt a call, timeouts that throw.
 *
 * @param overrides - region, credentials or endpoint, where the environment does not give them
 *
 * @example
 * const client = createSnsClient({ requestTimeoutMs: 5000 })
 */
export function createSnsClient(
  settings: ClientSettings,
  overrides: Pick<SNSClientConfig, 'region' | 'credentials' | 'endpoint'> = {},
): SNSClient {
  const client = new SNSClient({ ...clientDefaults(settings), ...overrides })
  return withoutInvocationTrace(withBodyDeadline(client, settings))
}

/** Reads a topic's ARN and maximum message size. Throws the client's errors. */
export async function describeTopic(
  client: Pick<SNSClient, 'send'>,
  topicArn: string,
  abortSignal: AbortSignal,
): Promise<Description> {
  const { Attributes } = await client.send(new GetTopicAttributesCommand({ TopicArn: topicArn }), { abortSignal })
  return { arn: Attributes?.['TopicArn'], maxBytes: parseBytes(Attributes?.[SIZE_ATTRIBUTE]) }
}

export interface SnsPublisherOptions {
  /** See `createSnsClient`: a client that retries by itself would send neighbours twice. */
  readonly client: Pick<SNSClient, 'send'>
  readonly destination: SnsDestination
  /** The CloudEvents source of every message. */
  readonly source: string
  /**
   * Bytes that the topic takes by its own attribute (`readTopicBytes`). Without it the destination's `maxBytes` holds, and
   * without that 262,144, the default of SNS.
   */
  readonly ownMaxBytes?: number | undefined
}

/**
 * Publishes to one SNS topic, standard or FIFO, by PublishBatch.
 *
 * @example
 * const publisher = createSnsPublisher({ client: createSnsClient({ requestTimeoutMs: 5000 }), destination, source: 'orders' })
 */
export function createSnsPublisher({ client, destination, source, ownMaxBytes }: SnsPublisherOptions): Publisher<SnsEntry> {
  const { defaultBytes, maxBytes } = MESSAGE_LIMITS.sns
  const own = ownLimit(ownMaxBytes)
  const setting = settingLimit(destination.maxBytes)
  const limit = smallestLimit(
    serviceLimit('SNS', maxBytes),
    own ?? setting ?? { bytes: defaultBytes, from: LIMIT_SOURCE.snsDefault },
    setting,
  )
  return {
    resource: destination.topicArn,
    limits: requestLimits(MAX_ENTRIES, limit),
    prepare: (event) => encodeEntry(event, destination, source, limit),
    publish: async (messages) => {
      const PublishBatchRequestEntries = messages.map(({ entry }, index) => ({ ...entry, Id: entryId(index) }))
      try {
        const answer = await client.send(new PublishBatchCommand({ TopicArn: destination.topicArn, PublishBatchRequestEntries }))
        return { kind: 'answered', entries: answersById(SNS_EVENT_FAULTS, answer, messages.length) }
      } catch (error) {
        return failedRequest(SNS_EVENT_FAULTS, error, messages.length)
      }
    },
  }
}
