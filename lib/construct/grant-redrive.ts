import { Grant, type IGrantable } from 'aws-cdk-lib/aws-iam'
import type { IQueue, Queue } from 'aws-cdk-lib/aws-sqs'
import type { IConstruct } from 'constructs'
import { throwConfigError } from '../../src/config/problem.js'
import { redriveCallActions } from '../../src/destinations/sqs/redrive-permissions.js'
import { type OutboxDestination, senderKeyActions } from '../props/destination.js'
import { afterAspects } from '../shared/final-state.js'
import { buildKeyPermissions } from '../shared/key-permissions.js'

const queueActions = [...redriveCallActions.GetQueueUrl, ...redriveCallActions.GetQueueAttributes, 'sqs:SendMessage']
const deadLetterQueueActions = [...new Set(Object.values(redriveCallActions).flat())]

/** Grants the permissions that `outbox retry --consumer` requires on one queue and its dead-letter queue. */
export function grantRedrive(grantee: IGrantable, queue: IQueue, deadLetterQueue: IQueue): void {
  Grant.addToPrincipal({ grantee, actions: queueActions, resourceArns: [queue.queueArn] })
  Grant.addToPrincipal({ grantee, actions: deadLetterQueueActions, resourceArns: [deadLetterQueue.queueArn] })

  // A dead letter stays encrypted with the key of the queue that it was sent to, which can be either queue.
  const service = `sqs.${queue.env.region}.amazonaws.com`
  const keyStatements = [
    ...buildKeyPermissions(queue.encryptionMasterKey, senderKeyActions, service),
    ...(deadLetterQueue.encryptionMasterKey === queue.encryptionMasterKey
      ? []
      : buildKeyPermissions(deadLetterQueue.encryptionMasterKey, ['kms:Decrypt'], service)),
  ]
  for (const statement of keyStatements) {
    grantee.grantPrincipal.addToPrincipalPolicy(statement)
  }
}

/** Grants operators access to an outbox's queues, regardless of whether the queue or the operator is added first. */
export class RedriveGrants {
  readonly #grantees = new Set<IGrantable>()
  readonly #deadLetterQueues = new Map<IQueue, IQueue>()

  constructor(private readonly outbox: IConstruct) {}

  addGrantee(grantee: IGrantable): void {
    if (this.#grantees.size === 0) {
      afterAspects(this.outbox, () => this.#checkHasQueues())
    }

    this.#grantees.add(grantee)
    for (const [queue, deadLetterQueue] of this.#deadLetterQueues) {
      grantRedrive(grantee, queue, deadLetterQueue)
    }
  }

  /** Ignores the destination unless it's a queue that the app creates with a dead-letter queue. */
  addDestination({ resource }: OutboxDestination): void {
    const queue = resource as Queue | undefined
    const deadLetterQueue = queue !== undefined && 'queueArn' in queue ? queue.deadLetterQueue?.queue : undefined
    if (queue === undefined || deadLetterQueue === undefined || this.#deadLetterQueues.has(queue)) {
      return
    }

    this.#deadLetterQueues.set(queue, deadLetterQueue)
    for (const grantee of this.#grantees) {
      grantRedrive(grantee, queue, deadLetterQueue)
    }
  }

  #checkHasQueues(): void {
    if (this.#deadLetterQueues.size === 0) {
      throwConfigError(
        'grantRedrive',
        'has no effect because the outbox has no consumer from addConsumer and no queue with a known dead-letter queue. ' +
          'For a ConsumerQueue, call its own grantRedrive',
      )
    }
  }
}
