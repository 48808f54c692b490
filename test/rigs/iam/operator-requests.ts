// The requests of `outbox retry --consumer`, including those that SQS makes with the operator's permissions.
import { buildRoleCaller, type RequestList } from './request-list.js'

const LOOKUPS = ['sqs:GetQueueUrl', 'sqs:GetQueueAttributes']
/** SQS Developer Guide, "Configuring queue permissions for dead-letter queue redrive". */
const REDRIVE_ACTIONS = [
  'sqs:ListDeadLetterSourceQueues',
  'sqs:ListMessageMoveTasks',
  'sqs:StartMessageMoveTask',
  'sqs:ReceiveMessage',
  'sqs:DeleteMessage',
]

/** Adds the requests of an app's `OnCall` role, which must be able to redrive every queue. */
export function addOperatorRequests(list: RequestList): void {
  const { deployment } = list
  const role = deployment.list('AWS::IAM::Role').find(({ id }) => id.startsWith('OnCall'))
  if (role === undefined) {
    return
  }

  const operator = buildRoleCaller(deployment.get(role.arn))
  for (const { arn, properties } of deployment.list('AWS::SQS::Queue')) {
    const deadLetterQueueArn = properties.RedrivePolicy?.deadLetterTargetArn
    if (deadLetterQueueArn === undefined) {
      continue
    }

    list.allow(operator, [...LOOKUPS, 'sqs:SendMessage'], arn)
    list.allow(operator, [...LOOKUPS, ...REDRIVE_ACTIONS], deadLetterQueueArn)
    list.deny(operator, 'sqs:ReceiveMessage', arn)
    list.deny(operator, 'sqs:PurgeQueue', deadLetterQueueArn)
  }
}
