// Explains why SQS didn't redrive a dead-letter queue.
import { OutboxError } from '../../core/model/errors.js'
import { toRegionOption } from '../../destinations/shared/arn.js'
import { isAccessDenied, isMissing, plainCode } from '../../destinations/shared/fault-codes.js'
import { type RedriveCall, redriveCallActions } from '../../destinations/sqs/redrive-permissions.js'
import type { MoveTask } from '../../destinations/sqs/redrive.js'
import { pluralize } from '../../platform/text.js'
import { formatFlag } from '../format/command-line.js'
import { errorLine } from '../format/error-line.js'

interface Queues {
  /** Can be the queue's URL until the dead-letter queue is known. */
  readonly queueArn: string
  readonly deadLetterQueueArn?: string
}

const GRANT_ADVICE = 'grantRedrive in the CDK grants everything that a retry requires'

export function explainSqsFailure(error: unknown, call: RedriveCall, address: string, queues: Queues): OutboxError {
  const code = plainCode(error instanceof Error ? error.name : '')
  const sentences = [`the SQS call ${call} failed for ${address}: ${errorLine(error)}`]

  if (isAccessDenied(code) || /^kms/i.test(code)) {
    sentences.push(`It requires ${describePermissions(call)}`, GRANT_ADVICE, describeFallback(queues))
  } else if (isMissing(code)) {
    // SQS reports a queue as missing if the caller isn't allowed to look it up.
    sentences.push(`Check the account and region, and that you have ${describePermissions(call)}`, GRANT_ADVICE)
  } else if (call === 'StartMessageMoveTask' || call === 'ListMessageMoveTasks') {
    sentences.push('A redrive might be running. To follow it, retry again')
  }
  return new OutboxError('RedriveFailed', sentences.join('. '), { cause: error })
}

/** @param task Undefined if SQS doesn't list the task. */
export function describeFailedRedrive(task: MoveTask | undefined, queues: Required<Queues>): string {
  if (task === undefined) {
    const source = formatFlag('--source-arn', queues.deadLetterQueueArn)
    return `SQS does not list the redrive, so its outcome is unknown. To check it, run: aws sqs list-message-move-tasks ${source}${formatRegion(queues)}`
  }

  const moved = `after moving ${pluralize(task.movedMessages, 'dead letter')}`
  if (task.status === 'CANCELLED') {
    return `the redrive was canceled ${moved}. To move the rest, retry again`
  }
  return [
    `the redrive failed ${moved}: ${errorLine(task.failureReason ?? task.status)}`,
    `It requires ${describePermissions('StartMessageMoveTask')}`,
    GRANT_ADVICE,
    describeFallback(queues),
  ].join('. ')
}

export function describeMissingDeadLetterQueue(queueArn: string): string {
  return `${queueArn} has no dead-letter queue. If it is a dead-letter queue, set --queue to the queue that the consumer reads from`
}

function describePermissions(call: RedriveCall): string {
  const actions = redriveCallActions[call].join(', ')
  if (call !== 'StartMessageMoveTask') {
    return `${actions} on that queue`
  }
  return `${actions} on the dead-letter queue, sqs:SendMessage on the consumer's queue, and kms:Decrypt and kms:GenerateDataKey on any customer managed key`
}

function describeFallback(queues: Queues): string {
  const { queueArn, deadLetterQueueArn = '<dead-letter queue ARN>' } = queues
  const source = formatFlag('--source-arn', deadLetterQueueArn)
  const destination = formatFlag('--destination-arn', queueArn.startsWith('arn:') ? queueArn : '<queue ARN>')
  return `To redrive without this command's checks, someone with access can run: aws sqs start-message-move-task ${source} ${destination}${formatRegion(queues)}`
}

function formatRegion({ queueArn }: Queues): string {
  const { region } = toRegionOption(queueArn)
  return region === undefined ? '' : ` --region ${region}`
}
