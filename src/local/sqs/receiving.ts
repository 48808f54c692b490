import type { SqsMessage, SqsQueue } from './fauxqs-package.js'

/** Compares two messages of one queue. Only a FIFO queue numbers its messages. */
export const oldestFirst = (a: SqsMessage, b: SqsMessage): number =>
  Number(a.sequenceNumber ?? a.sentTimestamp) - Number(b.sequenceNumber ?? b.sentTimestamp)

/**
 * SQS fills a batch with as many messages of one group as it can, whereas fauxqs locks the group after the first. So this takes the
 * messages singly, and locks their groups at the end.
 */
export function batchWholeGroups(queue: SqsQueue): void {
  const dequeue = queue.dequeue.bind(queue)
  const processTimers = queue.processTimers.bind(queue)
  queue.dequeue = (most, ...settings) => {
    processTimers()
    // fauxqs puts each returning message in front of its group, which reverses a batch.
    for (const group of queue.fifoMessages.values()) if (group[0]?.approximateReceiveCount !== 0) group.sort(oldestFirst)
    // With a visibility timeout of 0, a message would otherwise return within its own batch.
    queue.processTimers = () => undefined
    const batch = []
    const locks = new Map<string, number>()
    while (batch.length < most) {
      const [message] = dequeue(1, ...settings)
      if (message === undefined) break
      batch.push(message)
      const group = queue.inflightMessages.get(message.ReceiptHandle)?.message.messageGroupId ?? '__default'
      queue.fifoLockedGroups.delete(group)
      locks.set(group, (locks.get(group) ?? 0) + 1)
    }
    for (const [group, count] of locks) queue.fifoLockedGroups.set(group, count)
    queue.processTimers = processTimers
    return batch
  }
}

/** fauxqs counts a message as hidden until the next receive, so a look at a dead letter would seem to empty its queue. */
export function countReturnedMessages(queue: SqsQueue): void {
  const getAllAttributes = queue.getAllAttributes.bind(queue)
  queue.getAllAttributes = (names) => {
    const attributes = getAllAttributes(names)
    const returned = [...queue.inflightMessages.values()].filter((one) => one.visibilityDeadline <= Date.now()).length
    const changes = { ApproximateNumberOfMessages: returned, ApproximateNumberOfMessagesNotVisible: -returned }
    for (const [name, change] of Object.entries(changes))
      if (name in attributes) attributes[name] = String(Number(attributes[name]) + change)
    return attributes
  }
}
