import { SNSClient, type SNSClientConfig, GetTopicAttributesCommand, PublishBatchCommand } from '@aws-sdk/client-sns'
import { LIMIT_SOURCE } from '../../core/model/stored-texts.js'
import type { Publisher } from '../../core/ports/index.js'
import { toRegionOption } from '../shared/arn.js'
import { publishBatch } from '../shared/batch-results.js'
import {
  parseBytes,
  SIZE_ATTRIBUTE,
  attributeLimit,
  toRequestLimits,
  serviceLimit,
  settingLimit,
  smallestLimit,
} from '../shared/byte-limit.js'
import type { EventFaults } from '../shared/classify.js'
import { withBodyDeadline } from '../shared/body-deadline.js'
import { withBodyRelease } from '../shared/body-release.js'
import { buildSdkClientDefaults, type ClientSettings } from '../shared/client-defaults.js'
import type { Connect } from '../shared/connection.js'
import type { Description } from '../shared/destination-check.js'
import { MESSAGE_LIMITS } from '../shared/message-limits.js'
import { withoutInvocationTrace } from '../shared/trace-header.js'
import { encodeEntry, type SnsEntry } from './entry.js'
import type { SnsDestination } from './kind.js'

/** The maximum number of entries per request (PublishBatch API reference). */
export const MAX_ENTRIES = 10

/** SNS errors caused by an event's content (PublishBatch API reference, "Errors", and common errors). */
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
  // The topic and its type (standard or FIFO) come from the configuration, not the event.
  installationFields: /(topic|target) ?arn|topic ?name/i,
}

export const connect: Connect<SnsDestination> = (destination, { source, requestTimeoutMs }) => {
  const client = createSnsClient({ requestTimeoutMs }, toRegionOption(destination.topicArn))
  return {
    describe: (signal) => describeTopic(client, destination.topicArn, signal),
    publisher: (state) => createSnsPublisher({ client, destination, source, ownMaxBytes: state?.maxBytes }),
  }
}

/**
 * Creates an SNS client that doesn't retry and throws on timeout.
 *
 * @param overrides - a region, credentials or endpoint to use instead of the environment's
 */
export function createSnsClient(
  settings: ClientSettings,
  overrides: Pick<SNSClientConfig, 'region' | 'credentials' | 'endpoint'> = {},
): SNSClient {
  const client = new SNSClient({ ...buildSdkClientDefaults(settings), ...overrides })
  return withoutInvocationTrace(withBodyRelease(withBodyDeadline(client, settings)))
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
  /** Use `createSnsClient`. SDK retries could duplicate entries that were already accepted. */
  readonly client: Pick<SNSClient, 'send'>
  readonly destination: SnsDestination
  /** The CloudEvents source of every message. */
  readonly source: string
  /**
   * The topic's size limit in bytes, from `describeTopic`. Falls back to the destination's `maxBytes`, then to the SNS
   * default of 262,144.
   */
  readonly ownMaxBytes?: number | undefined
}

/** Creates a publisher that sends events to a standard or FIFO topic using PublishBatch. */
export function createSnsPublisher({
  client,
  destination,
  source,
  ownMaxBytes,
}: SnsPublisherOptions): Publisher<SnsEntry> {
  const { defaultBytes, maxBytes } = MESSAGE_LIMITS.sns
  const topicLimit = attributeLimit(ownMaxBytes)
  const configuredLimit = settingLimit(destination.maxBytes)
  const limit = smallestLimit(
    serviceLimit('SNS', maxBytes),
    topicLimit ?? configuredLimit ?? { bytes: defaultBytes, from: LIMIT_SOURCE.snsDefault },
    configuredLimit,
  )

  return {
    resource: destination.topicArn,
    limits: toRequestLimits(MAX_ENTRIES, limit),
    prepare: (event) => encodeEntry(event, destination, source, limit),
    publish: (messages) =>
      publishBatch(SNS_EVENT_FAULTS, messages, (entries) =>
        client.send(new PublishBatchCommand({ TopicArn: destination.topicArn, PublishBatchRequestEntries: entries })),
      ),
  }
}
