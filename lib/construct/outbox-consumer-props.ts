import type { IKey } from 'aws-cdk-lib/aws-kms'
import type { Function as LambdaFunction } from 'aws-cdk-lib/aws-lambda'
import type { IQueue } from 'aws-cdk-lib/aws-sqs'
import type { DataApiUser } from './data-api-user.js'
import type { QueueProcessingProps } from './queue-processing.js'

/** Properties for `OutboxRelay.addConsumer`. */
export interface OutboxConsumerProps extends QueueProcessingProps {
  /**
   * The function that runs `sqsHandler`. It can be in any stack with the outbox's stage, account and region, and can't
   * be an alias or a version. Use a separate function for each consumer.
   *
   * If other resources in the outbox's stack refer to the handler's stack, call
   * `outboxStack.addStackDependency(handlerStack)`. Otherwise, the stacks form a cycle.
   */
  readonly handler: LambdaFunction
  /**
   * The event types to receive, as strings or definitions from `defineEvent`. Wildcards aren't supported. To prepare a
   * consumer or let it drain, specify `[]`.
   *
   * An event that specifies a `destination` isn't routed, so it reaches the consumer only if it names the consumer.
   * Otherwise, it counts as missed.
   */
  readonly events: readonly (
    | string
    | {
        /** The event's type. */
        readonly type: string
      }
  )[]
  /**
   * The database role that your migrations grant the handler's privileges to. Creates a `DataApiUser` with this role
   * and attaches it to the handler. On PostgreSQL, the user's timeout is the handler's, kept within 30 to 180 seconds.
   * Not supported if `connection` is `direct`.
   *
   * @default - you give the handler access to its database
   */
  readonly role?: string
  /**
   * Whether the handler uses the inbox in the outbox's database and schema. If so, an alarm reports events that the
   * consumer has missed.
   *
   * @default - `true` if you specify `role`, otherwise required
   */
  readonly inbox?: boolean
  /**
   * The queue type. `fifo` preserves the order of events with the same ordering key. Changing it replaces the queues.
   *
   * @default 'fifo'
   */
  readonly order?: 'fifo' | 'standard'
  /**
   * The maximum number of batches to process concurrently, from 2 to 1000. Each batch uses a database connection.
   *
   * @default - 60 divided by the number of consumers, kept within 5 to 30 and the handler's reserved concurrency
   */
  readonly maxConcurrency?: number
  /**
   * A KMS key for encrypting both queues. The relay and the handler are granted access to the key.
   *
   * @default - SQS-managed encryption
   */
  readonly encryptionKey?: IKey
}

/** A consumer that `OutboxRelay.addConsumer` created. */
export interface OutboxConsumer {
  /** The queue that the handler reads from. */
  readonly queue: IQueue
  /** The queue for messages that failed every attempt. */
  readonly deadLetterQueue: IQueue
  /** The handler's database user. Undefined unless you specify `role`. */
  readonly user: DataApiUser | undefined
}
