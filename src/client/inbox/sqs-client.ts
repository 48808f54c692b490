// The SQS calls behind `sqsHandler`'s `sqs` option.
import { ConfigurationError } from '../../core/model/errors.js'
import { explainMissingPackage } from '../../core/model/optional-package.js'
import { toFields } from '../../platform/value-types.js'
import type { RetryPolicy } from './sqs-retry-delay.js'

type Call<Response> = (input: object, options: { readonly abortSignal: AbortSignal }) => Promise<Response>

/** The methods that we use from the AWS SDK's `SQS` class. */
export interface SqsClient {
  readonly getQueueUrl: Call<{ readonly QueueUrl: string }>
  readonly getQueueAttributes: Call<{ readonly Attributes: Readonly<Record<string, string>> }>
  readonly changeMessageVisibilityBatch: Call<{ readonly Failed?: readonly Record<'Id' | 'Code', string>[] }>
}

export interface Queue extends RetryPolicy {
  readonly url: string
}

/** Accepts an `SQS` instance or an `SQSClient`, which has only `send`. Version 2 of the SDK doesn't have `send`. */
export function toSqsClient(value: unknown): SqsClient {
  const { send, getQueueUrl, config } = toFields(value)
  if (typeof send === 'function' && typeof getQueueUrl === 'function') {
    return value as SqsClient
  }
  if (typeof send !== 'function' || toFields(config)['serviceId'] !== 'SQS') {
    throw new ConfigurationError('sqs', 'sqs must be an SQSClient or SQS instance from @aws-sdk/client-sqs')
  }

  const client = value as { send: Call<never> }
  const createCall = (name: keyof SqsClient): Call<never> => {
    return async (input, options) => {
      const commands = await loadCommands()
      return client.send(new commands[name](input as never), options)
    }
  }
  return {
    getQueueUrl: createCall('getQueueUrl'),
    getQueueAttributes: createCall('getQueueAttributes'),
    changeMessageVisibilityBatch: createCall('changeMessageVisibilityBatch'),
  }
}

/** Loads the SDK on first use so that other consumers don't need it. The `try` block lets bundlers omit it. */
async function loadCommands(): Promise<Record<keyof SqsClient, new (input: never) => object>> {
  try {
    const { GetQueueUrlCommand, GetQueueAttributesCommand, ChangeMessageVisibilityBatchCommand } =
      await import('@aws-sdk/client-sqs')
    return {
      getQueueUrl: GetQueueUrlCommand,
      getQueueAttributes: GetQueueAttributesCommand,
      changeMessageVisibilityBatch: ChangeMessageVisibilityBatchCommand,
    }
  } catch (error) {
    return explainMissingPackage("sqsHandler's sqs option", '@aws-sdk/client-sqs')(error)
  }
}

export async function lookUpQueue(sqs: SqsClient, arn: string, abortSignal: AbortSignal): Promise<Queue> {
  // Don't build the URL. The SDK sends requests to a queue URL's host even if `AWS_ENDPOINT_URL` is set.
  const [QueueOwnerAWSAccountId, QueueName] = arn.split(':').slice(4)
  const { QueueUrl } = await sqs.getQueueUrl({ QueueName, QueueOwnerAWSAccountId }, { abortSignal })
  const { Attributes } = await sqs.getQueueAttributes(
    { QueueUrl, AttributeNames: ['RedrivePolicy', 'VisibilityTimeout'] },
    { abortSignal },
  )

  const { maxReceiveCount = Infinity } = toFields(JSON.parse(Attributes['RedrivePolicy'] ?? '{}'))
  return {
    url: QueueUrl,
    visibilitySeconds: Number(Attributes['VisibilityTimeout']),
    maxAttempts: Number(maxReceiveCount),
  }
}
