/**
 * The IAM actions that each call of `outbox retry --consumer` requires on the queue that it names. SQS moves messages
 * with the caller's permissions (SQS Developer Guide, "Configuring queue permissions for dead-letter queue redrive").
 */
export const redriveCallActions = {
  GetQueueUrl: ['sqs:GetQueueUrl'],
  GetQueueAttributes: ['sqs:GetQueueAttributes'],
  ListDeadLetterSourceQueues: ['sqs:ListDeadLetterSourceQueues'],
  ListMessageMoveTasks: ['sqs:ListMessageMoveTasks', 'sqs:GetQueueAttributes'],
  StartMessageMoveTask: [
    'sqs:StartMessageMoveTask',
    'sqs:ReceiveMessage',
    'sqs:DeleteMessage',
    'sqs:GetQueueAttributes',
  ],
} as const

export type RedriveCall = keyof typeof redriveCallActions
