// Supplies the SQS operations of a redrive, which MiniStack doesn't have, by receiving and sending each message.
import { randomUUID } from 'node:crypto'
import type { SQS } from '@aws-sdk/client-sqs'
import type { Operations } from './proxy.js'

export function createRedriveOperations(sqs: SQS): Operations {
  const tasks: { readonly SourceArn: string }[] = []
  const getUrl = async (arn: string) => (await sqs.getQueueUrl({ QueueName: arn.split(':').at(-1) })).QueueUrl
  const getAttributes = async (QueueUrl: string) =>
    (await sqs.getQueueAttributes({ QueueUrl, AttributeNames: ['All'] })).Attributes ?? {}

  async function moveMessages(sourceArn: string, destinationArn: string): Promise<number> {
    const QueueUrl = await getUrl(sourceArn)
    const destinationUrl = await getUrl(destinationArn)

    for (let moved = 0; ; moved++) {
      const { Messages: [message] = [] } = await sqs.receiveMessage({
        QueueUrl,
        MessageAttributeNames: ['All'],
        MessageSystemAttributeNames: ['All'],
      })
      if (message === undefined) {
        return moved
      }

      const { MessageGroupId } = message.Attributes ?? {}
      await sqs.sendMessage({
        QueueUrl: destinationUrl,
        MessageBody: message.Body,
        MessageAttributes: message.MessageAttributes,
        ...(MessageGroupId !== undefined && { MessageGroupId, MessageDeduplicationId: randomUUID() }),
      })
      await sqs.deleteMessage({ QueueUrl, ReceiptHandle: message.ReceiptHandle })
    }
  }

  return {
    async 'AmazonSQS.ListDeadLetterSourceQueues'({ QueueUrl = '' }) {
      const { QueueArn } = await getAttributes(QueueUrl)
      const queueUrls: string[] = []
      for (const url of (await sqs.listQueues({})).QueueUrls ?? []) {
        if ((await getAttributes(url)).RedrivePolicy?.includes(`"${QueueArn}"`) === true) {
          queueUrls.push(url)
        }
      }
      return { queueUrls }
    },
    async 'AmazonSQS.StartMessageMoveTask'({ SourceArn = '', DestinationArn = '' }) {
      const task = { SourceArn, DestinationArn, Status: 'COMPLETED', StartedTimestamp: Date.now() }
      const result = { ...task, ApproximateNumberOfMessagesMoved: await moveMessages(SourceArn, DestinationArn) }
      tasks.unshift(result)
      return { TaskHandle: randomUUID() }
    },
    'AmazonSQS.ListMessageMoveTasks': ({ SourceArn }) =>
      Promise.resolve({ Results: tasks.filter((task) => task.SourceArn === SourceArn) }),
  }
}
