import { randomUUID } from 'node:crypto'
import { buildErrorResponse, buildJsonResponse, text } from '../protocol/service-call.js'
import type { ServiceResponse } from '../shared/service.js'
import type { SqsMessage, SqsQueue, SqsStore } from './fauxqs-package.js'
import { oldestFirst } from './receiving.js'

/**
 * The source queue ARN for each dead-lettered message. Messages sent directly to a dead-letter queue don't have one.
 */
const sources = new WeakMap<SqsMessage, string>()
/** The move tasks of each dead-letter queue, newest first. */
const tasks = new WeakMap<SqsQueue, readonly object[]>()

/** Patches a queue to dead-letter messages the way SQS does and to record their source. */
export function recordDeadLetters(queue: SqsQueue): void {
  const dequeue = queue.dequeue.bind(queue)
  queue.dequeue = (maxMessages, visibilityTimeout, findQueue) =>
    dequeue(maxMessages, visibilityTimeout, (arn) => {
      const target = findQueue?.(arn)
      if (target === undefined) {
        return undefined
      }

      const enqueue = (message: SqsMessage): void => {
        // fauxqs counts the receive that moves the message even though it isn't delivered, so subtract it.
        const deadLetter = { ...message, approximateReceiveCount: message.approximateReceiveCount - 1 }
        if (target.isFifo()) {
          deadLetter.messageDeduplicationId = message.messageId
        }
        sources.set(deadLetter, queue.arn)
        append(target, deadLetter)
      }
      return { enqueue } as SqsQueue
    })
}

/**
 * Implements `StartMessageMoveTask` and `ListMessageMoveTasks`. Unlike SQS, fauxqs would keep a moved message's ID and
 * sequence number. Tasks complete synchronously.
 */
export function handleMoveTask(
  store: SqsStore,
  operation: string,
  body: Readonly<Record<string, unknown>>,
): ServiceResponse {
  const { SourceArn, DestinationArn, MaxResults = 1 } = body
  const [from, to] = [SourceArn, DestinationArn].map((arn) => store.getQueueByArn(text(arn)))
  if (from === undefined) {
    return buildNotFoundResponse('SourceArn', SourceArn)
  }

  const previousTasks = tasks.get(from) ?? []
  if (operation === 'ListMessageMoveTasks') {
    return buildJsonResponse('sqs', { Results: previousTasks.slice(0, Number(MaxResults)) })
  }

  if (store.deadLetterSourceQueues(from.arn).length === 0) {
    return buildInvalidParameterResponse('Source queue must be configured as a Dead Letter Queue.')
  }
  if (to === undefined && text(DestinationArn) !== '') {
    return buildNotFoundResponse('DestinationArn', DestinationArn)
  }
  if (to !== undefined && to.isFifo() !== from.isFifo()) {
    return buildInvalidParameterResponse('The source queue and destination queue must be of the same queue type.')
  }

  tasks.set(from, [
    { SourceArn, DestinationArn, StartedTimestamp: Date.now(), ...redriveMessages(store, from, to) },
    ...previousTasks,
  ])
  return buildJsonResponse('sqs', { TaskHandle: randomUUID() })
}

/** Redrives all currently receivable messages. Stops at the first message that has no target queue. */
function redriveMessages(store: SqsStore, from: SqsQueue, to: SqsQueue | undefined): object {
  from.processTimers()
  const getMessageList = ({ messageGroupId = '' }: SqsMessage) => from.fifoMessages.get(messageGroupId) ?? from.messages
  const receivable = from
    .inspectMessages()
    .ready.filter(({ messageGroupId = '' }) => !from.fifoLockedGroups.has(messageGroupId))

  const task = {
    Status: 'COMPLETED',
    ApproximateNumberOfMessagesToMove: receivable.length,
    ApproximateNumberOfMessagesMoved: 0,
  }
  for (const message of receivable.sort(oldestFirst)) {
    const target = to ?? store.getQueueByArn(sources.get(message) ?? '')
    if (target === undefined) {
      return { ...task, Status: 'FAILED', FailureReason: 'CouldNotDetermineMessageSource' }
    }

    getMessageList(message).splice(getMessageList(message).indexOf(message), 1)
    const { approximateFirstReceiveTimestamp: _, ...fields } = message
    append(target, { ...fields, messageId: randomUUID(), sentTimestamp: Date.now(), approximateReceiveCount: 0 })
    task.ApproximateNumberOfMessagesMoved++
  }

  return task
}

function append(queue: SqsQueue, message: SqsMessage): void {
  if (queue.isFifo()) {
    message.sequenceNumber = queue.nextSequenceNumber()
  }
  queue.enqueue(message)
}

function buildNotFoundResponse(parameter: string, arn: unknown): ServiceResponse {
  const message = `${parameter} is "${text(arn)}", but must be the ARN of a queue that exists.`
  return buildErrorResponse('sqs', { name: 'ResourceNotFoundException', status: 404, message })
}

function buildInvalidParameterResponse(message: string): ServiceResponse {
  return buildErrorResponse('sqs', { name: 'InvalidParameterValue', status: 400, message })
}
