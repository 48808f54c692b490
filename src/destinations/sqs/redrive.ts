// The SQS calls of `outbox retry --consumer`. Import this module lazily because it loads the AWS SDK.
import { SQS, type SQSClientConfig } from '@aws-sdk/client-sqs'
import { toRegionOption } from '../shared/arn.js'
import { parseQueueAddress } from './queue-address.js'
import type { RedriveCall } from './redrive-permissions.js'

/** Replaces the endpoint, region or credentials that the AWS SDK would read from the environment. */
export type SqsOverrides = Pick<
  SQSClientConfig,
  'endpoint' | 'region' | 'credentials' | 'useFipsEndpoint' | 'useDualstackEndpoint' | 'defaultsMode'
>

export interface QueueDetails {
  readonly arn: string
  readonly url: string
  readonly deadLetterQueueArn: string | undefined
  /** The approximate number of messages that can be received. */
  readonly visibleMessages: number
  /** The approximate number of messages that were received and are still hidden. */
  readonly hiddenMessages: number
}

/** A redrive, which SQS calls a message move task. */
export interface MoveTask {
  /** `RUNNING`, `COMPLETED`, `CANCELLING`, `CANCELLED` or `FAILED`. */
  readonly status: string
  /** Identifies the task. SQS returns a task's handle only while it's running. */
  readonly startedAtMs: number
  readonly movedMessages: number
  readonly failureReason: string | undefined
  /** Undefined if each message returns to its source queue. */
  readonly destinationArn: string | undefined
}

/** Converts an error from the SDK to the error to throw. `address` is the ARN or URL of the queue. */
type ExplainFailure = (error: unknown, call: RedriveCall, address: string) => Error

export class RedriveClient {
  readonly #sqs: SQS
  readonly #explain: ExplainFailure

  /** @param address The ARN or URL of a queue, which selects the region. */
  constructor(address: string, explain: ExplainFailure, overrides: SqsOverrides = {}) {
    this.#explain = explain
    this.#sqs = new SQS({
      // A queue URL comes from the database, so it must not decide which host receives a signed request.
      useQueueUrlAsEndpoint: false,
      requestHandler: { connectionTimeout: 3_000, requestTimeout: 10_000, throwOnRequestTimeout: true },
      ...toRegionOption(address),
      ...overrides,
    })
  }

  /** @param address The queue's ARN or URL. */
  async describeQueue(address: string): Promise<QueueDetails> {
    const url = address.startsWith('arn:') ? await this.#getQueueUrl(address) : address
    const request = this.#sqs.getQueueAttributes({ QueueUrl: url, AttributeNames: ['All'] })
    const { Attributes = {} } = await this.#await(request, 'GetQueueAttributes', address)

    const policy = JSON.parse(Attributes.RedrivePolicy || '{}') as { readonly deadLetterTargetArn?: string }
    return {
      arn: Attributes.QueueArn ?? address,
      url,
      deadLetterQueueArn: policy.deadLetterTargetArn,
      visibleMessages: Number(Attributes.ApproximateNumberOfMessages ?? 0),
      hiddenMessages: Number(Attributes.ApproximateNumberOfMessagesNotVisible ?? 0),
    }
  }

  /** Returns the URLs of up to 1,000 queues that use a dead-letter queue. */
  async listSourceQueues({ arn, url }: QueueDetails): Promise<readonly string[]> {
    const request = this.#sqs.listDeadLetterSourceQueues({ QueueUrl: url })
    const { queueUrls = [] } = await this.#await(request, 'ListDeadLetterSourceQueues', arn)
    return queueUrls
  }

  /** Returns a dead-letter queue's ten most recent tasks, newest first. */
  async listTasks(deadLetterQueueArn: string): Promise<readonly MoveTask[]> {
    const request = this.#sqs.listMessageMoveTasks({ SourceArn: deadLetterQueueArn, MaxResults: 10 })
    const { Results = [] } = await this.#await(request, 'ListMessageMoveTasks', deadLetterQueueArn)

    const tasks = Results.map((result) => ({
      status: result.Status ?? 'RUNNING',
      startedAtMs: result.StartedTimestamp ?? 0,
      movedMessages: result.ApproximateNumberOfMessagesMoved ?? 0,
      failureReason: result.FailureReason,
      destinationArn: result.DestinationArn,
    }))
    return tasks.sort((a, b) => b.startedAtMs - a.startedAtMs)
  }

  /** Without a destination, the task would fail at a message that a bus or topic sent to the dead-letter queue. */
  async startTask(deadLetterQueueArn: string, queueArn: string): Promise<void> {
    const request = this.#sqs.startMessageMoveTask({ SourceArn: deadLetterQueueArn, DestinationArn: queueArn })
    await this.#await(request, 'StartMessageMoveTask', deadLetterQueueArn)
  }

  close(): void {
    this.#sqs.destroy()
  }

  async #getQueueUrl(arn: string): Promise<string> {
    const { account, name } = parseQueueAddress(arn) ?? {}
    const request = this.#sqs.getQueueUrl({ QueueName: name, QueueOwnerAWSAccountId: account })
    const { QueueUrl = '' } = await this.#await(request, 'GetQueueUrl', arn)
    return QueueUrl
  }

  #await<Response>(request: Promise<Response>, call: RedriveCall, address: string): Promise<Response> {
    return request.catch((error: unknown) => {
      throw this.#explain(error, call, address)
    })
  }
}
