// The SQS calls behind `sqsHandler`'s `sqs` option. The caller supplies the client so that we don't import the SDK.
import { toFields } from './message-content.js'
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

/** `SQSClient` has only `send`. Version 2 of the SDK has only the other methods, and they take callbacks. */
export function isSqsClient(value: unknown): value is SqsClient {
  return ['send', 'getQueueUrl'].every((method) => typeof toFields(value)[method] === 'function')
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
