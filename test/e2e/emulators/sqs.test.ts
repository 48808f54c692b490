// Each test cites its source. "Recorded" refers to a check in `behavioral/` in aws/aws-emulator-evaluation-suite
// (4df2823). "LocalStack" refers to an AWS-validated test in LocalStack's `tests/aws/services/sqs/`.
import { SQS, type Message } from '@aws-sdk/client-sqs'
import { afterAll, describe, expect, it } from 'vitest'
import { queueArn } from '../../../src/local/config/resources.js'
import { sdkOptions, startTestServices } from '../../support/local-stack/local-services.js'

const services = await startTestServices()
const sqs = new SQS(sdkOptions(services.endpoint.url))
afterAll(() => services.stop())

type Order = 'fifo' | 'standard'
const orders = ['standard', 'fifo'] as const
let serial = 0

/** In a FIFO queue, the first letter of a body is its group. */
async function createQueue(order: Order, Attributes: Record<string, string> = {}) {
  const QueueName = `queue-${++serial}${order === 'fifo' ? '.fifo' : ''}`
  const { QueueUrl } = await sqs.createQueue({ QueueName, Attributes })
  const receive = async (MaxNumberOfMessages = 10, VisibilityTimeout = 600) => {
    const request = { QueueUrl, MaxNumberOfMessages, VisibilityTimeout, MessageAttributeNames: ['All'] }
    return (await sqs.receiveMessage({ ...request, MessageSystemAttributeNames: ['All'] })).Messages ?? []
  }

  return {
    arn: queueArn(QueueName),
    url: QueueUrl,
    receive,
    /** Makes the received messages visible again immediately, as if their visibility timeout had expired. */
    fail: (maxMessages = 10) => receive(maxMessages, 0),
    async send(bodies: string) {
      for (const MessageBody of bodies.split(' ')) {
        const ids = order === 'fifo' && { MessageGroupId: MessageBody[0], MessageDeduplicationId: MessageBody }
        const MessageAttributes = { eventType: { DataType: 'String', StringValue: 'Placed' } }
        await sqs.sendMessage({ QueueUrl, MessageBody, MessageAttributes, ...ids })
      }
    },
    release: ({ ReceiptHandle }: Message) =>
      sqs.changeMessageVisibility({ QueueUrl, ReceiptHandle, VisibilityTimeout: 0 }),
    remove: ({ ReceiptHandle }: Message) => sqs.deleteMessage({ QueueUrl, ReceiptHandle }),
    async counts() {
      const { Attributes: attributes } = await sqs.getQueueAttributes({ QueueUrl, AttributeNames: ['All'] })
      return {
        visible: Number(attributes?.ApproximateNumberOfMessages),
        hidden: Number(attributes?.ApproximateNumberOfMessagesNotVisible),
      }
    },
  }
}

async function createQueueWithDlq(order: Order, maxReceiveCount = 1) {
  const dead = await createQueue(order)
  const queue = await createQueue(order, {
    RedrivePolicy: JSON.stringify({ deadLetterTargetArn: dead.arn, maxReceiveCount }),
  })

  /** Sends messages and fails each until it moves to the DLQ. Returns their first deliveries. */
  const kill = async (bodies: string) => {
    const firstDeliveries: Message[] = []
    for (const body of bodies.split(' ')) {
      await queue.send(body)
      firstDeliveries.push(...(await queue.fail()))
      while ((await queue.fail()).length > 0) {}
    }
    return firstDeliveries
  }

  return { queue, dead, kill }
}

async function redrive(SourceArn: string, DestinationArn?: string) {
  await sqs.startMessageMoveTask({ SourceArn, DestinationArn })
  const { Results = [] } = await sqs.listMessageMoveTasks({ SourceArn })
  expect(Results).toHaveLength(1)
  return Results[0]
}

const joinBodies = (messages: readonly Message[]) => messages.map(({ Body }) => Body).join(' ')
const getReceiveCounts = (messages: readonly Message[]) =>
  messages.map(({ Attributes }) => Number(Attributes?.ApproximateReceiveCount))

// SQS doesn't guarantee this, but users' tests would be unpredictable without it.
it('an emulated standard queue returns messages in the order that they were sent', async () => {
  const queue = await createQueue('standard')
  await queue.send('a b c d e f g h i j')

  expect(joinBodies(await queue.receive())).toBe('a b c d e f g h i j')
})

describe('an emulated SQS FIFO queue', () => {
  // LocalStack: test_fifo_receive_message_group_id_ordering
  it('fills a batch from one group before it adds others', async () => {
    const queue = await createQueue('fifo')
    await queue.send('a1 b1 a2 c1 a3 b2')

    expect(joinBodies(await queue.receive(4))).toBe('a1 a2 a3 b1')
    expect(joinBodies(await queue.receive())).toBe('c1')
  })

  // LocalStack: test_fifo_message_group_visibility_after_partial_delete
  it('blocks a group while any of its messages are in flight', async () => {
    const queue = await createQueue('fifo')
    await queue.send('a1 a2 a3')
    const [first, second] = await queue.receive(2)

    await queue.remove(first!)
    expect(await queue.receive()).toEqual([])

    await queue.remove(second!)
    expect(joinBodies(await queue.receive())).toBe('a3')
  })

  // Recorded: fifo_group_natural_visibility_expiry_keeps_group_held_and_redelivers_same_head
  // LocalStack: test_fifo_messages_in_order_after_timeout
  it('redelivers a batch in order after it times out or is released', async () => {
    const queue = await createQueue('fifo')
    await queue.send('a1 a2 a3 a4')
    expect(joinBodies(await queue.fail(3))).toBe('a1 a2 a3')

    const [first, second, third] = await queue.receive(3)
    for (const message of [second, first, third]) {
      await queue.release(message!)
    }

    const redeliveredMessages = await queue.receive()
    expect([joinBodies(redeliveredMessages), getReceiveCounts(redeliveredMessages)]).toEqual([
      'a1 a2 a3 a4',
      [3, 3, 3, 1],
    ])
  })

  // Recorded: fifo_group_blocked_by_a_poison_message_resumes_after_the_dlq_move
  it('unblocks a group when its first message moves to the DLQ', async () => {
    const { queue, dead } = await createQueueWithDlq('fifo')
    await queue.send('a1 a2')

    await queue.fail(1)
    const next = await queue.receive(1)

    expect([joinBodies(next), getReceiveCounts(next), joinBodies(await dead.receive())]).toEqual(['a2', [1], 'a1'])
  })

  // Inferred from the first test and the receive count test below.
  it('moves a whole batch to the DLQ after it has been received maxReceiveCount times', async () => {
    const { queue, dead } = await createQueueWithDlq('fifo', 2)
    await queue.send('a1 a2 a3')

    expect([await queue.fail(), await queue.fail(), await queue.fail()].map(joinBodies)).toEqual([
      'a1 a2 a3',
      'a1 a2 a3',
      '',
    ])
    expect(joinBodies(await dead.receive())).toBe('a1 a2 a3')
  })

  // Recorded: fifo_dead_letter_queue_move_sets_dedup_id_to_original_message_id
  it('uses the message ID as the deduplication ID in the DLQ', async () => {
    const { dead, kill } = await createQueueWithDlq('fifo')
    const [message] = await kill('a1')
    expect(await dead.receive()).toMatchObject([{ Attributes: { MessageDeduplicationId: message!.MessageId } }])
  })

  // AWS guide: "Configure a dead-letter queue redrive". The previous test implies that none are dropped as duplicates.
  it('places redriven messages after newer messages, oldest first', async () => {
    const { queue, dead, kill } = await createQueueWithDlq('fifo')
    await kill('a1 b1 a2')
    await queue.send('a3')
    await dead.fail()

    await redrive(dead.arn)

    expect(joinBodies(await queue.receive())).toBe('a3 a1 a2 b1')
  })
})

describe.for(orders)('a dead-lettered message from a %s queue', (order) => {
  // Recorded: metrics_sqs_dlq_redrive_lands_in_dlq_own_series_not_its_sent_count
  it('moves to the DLQ on the first receive after its last attempt', async () => {
    const { queue, dead } = await createQueueWithDlq(order, 2)
    await queue.send('a1')

    expect(getReceiveCounts([...(await queue.fail()), ...(await queue.fail())])).toEqual([1, 2])
    expect(await dead.counts()).toEqual({ visible: 0, hidden: 0 })

    expect(await queue.receive()).toEqual([])
    expect(await dead.counts()).toEqual({ visible: 1, hidden: 0 })
  })

  // Recorded: dead_lettered_message_keeps_its_identity_and_names_its_source_queue
  // LocalStack: test_dead_letter_queue_message_attributes
  it('keeps its ID, body, attributes and receive count', async () => {
    const { dead, kill } = await createQueueWithDlq(order)
    const [{ MessageId, Body, MessageAttributes } = {}] = await kill('a1')

    const Attributes = { ApproximateReceiveCount: '2' }
    expect(await dead.receive()).toMatchObject([{ MessageId, Body, MessageAttributes, Attributes }])
  })

  // Recorded: metrics_sqs_depth_gauges_track_inflight_return_and_delete
  it('counts as visible again after its visibility timeout', async () => {
    const { dead, kill } = await createQueueWithDlq(order)
    await kill('a1 b1')

    await dead.receive(1)
    await dead.fail()

    expect(await dead.counts()).toEqual({ visible: 1, hidden: 1 })
  })

  // Recorded: message_move_task_redrive_assigns_new_message_id_and_sent_timestamp
  // LocalStack: test_move_task_workflow_with_default_destination
  it('is redriven as a new message with a reset receive count', async () => {
    const { queue, dead, kill } = await createQueueWithDlq(order)
    const [originalMessage] = await kill('a1')

    expect(await redrive(dead.arn)).toEqual({
      Status: 'COMPLETED',
      SourceArn: dead.arn,
      StartedTimestamp: expect.any(Number) as number,
      ApproximateNumberOfMessagesToMove: 1,
      ApproximateNumberOfMessagesMoved: 1,
    })

    const [redrivenMessage] = await queue.fail()
    const Attributes = { ApproximateReceiveCount: '1' }
    expect(redrivenMessage).toMatchObject({
      Body: 'a1',
      MessageAttributes: originalMessage!.MessageAttributes,
      Attributes,
    })
    expect(redrivenMessage!.MessageId).not.toBe(originalMessage!.MessageId)
    expect(await dead.counts()).toEqual({ visible: 0, hidden: 0 })

    await queue.fail()
    expect(await redrive(dead.arn)).toMatchObject({ Status: 'COMPLETED', ApproximateNumberOfMessagesMoved: 1 })
  })

  // Recorded: start_message_move_task_on_directly_sent_message_fails_could_not_determine_source
  it('requires a redrive destination if it was sent directly to the DLQ', async () => {
    const { queue, dead } = await createQueueWithDlq(order)
    await dead.send('a1')

    expect(await redrive(dead.arn)).toMatchObject({
      Status: 'FAILED',
      FailureReason: 'CouldNotDetermineMessageSource',
    })

    expect(await redrive(dead.arn, queue.arn)).toMatchObject({ Status: 'COMPLETED', DestinationArn: queue.arn })
    expect(joinBodies(await queue.receive())).toBe('a1')
  })

  // Inferred from the AWS guide: a move task requires receive permission, and receives skip in-flight messages.
  it('is not redriven while it is in flight', async () => {
    const { queue, dead, kill } = await createQueueWithDlq(order)
    await kill('a1 a2 b1')
    await dead.receive(1)

    await redrive(dead.arn)

    expect(joinBodies(await queue.receive())).toBe(order === 'fifo' ? 'b1' : 'a2 b1')
  })
})

// Recorded: start_message_move_task_type_mismatch_rejected
// LocalStack: test_source_needs_redrive_policy, test_destination_needs_to_exist
it('ListDeadLetterSourceQueues returns the remaining queues on the next page', async () => {
  const dead = await createQueue('standard')
  const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: dead.arn, maxReceiveCount: 1 })
  const sources = [await createQueue('standard', { RedrivePolicy }), await createQueue('standard', { RedrivePolicy })]

  const first = await sqs.listDeadLetterSourceQueues({ QueueUrl: dead.url, MaxResults: 1 })
  const second = await sqs.listDeadLetterSourceQueues({ QueueUrl: dead.url, MaxResults: 1, NextToken: first.NextToken })

  expect(new Set([first.queueUrls, second.queueUrls].flat())).toEqual(new Set(sources.map(({ url }) => url)))
})

it('StartMessageMoveTask is rejected unless it moves messages from a DLQ to an existing queue of the same type', async () => {
  const { queue, dead, kill } = await createQueueWithDlq('fifo')
  await kill('a1')

  for (const [from, to, name, message] of [
    [queue.arn, dead.arn, 'InvalidParameterValue', 'Dead Letter Queue'],
    [dead.arn, (await createQueue('standard')).arn, 'InvalidParameterValue', 'same queue type'],
    [dead.arn, queueArn('none'), 'ResourceNotFoundException', 'DestinationArn'],
    [queueArn('none'), queue.arn, 'ResourceNotFoundException', 'SourceArn'],
  ] as const) {
    await expect(redrive(from, to)).rejects.toMatchObject({
      name,
      message: expect.stringContaining(message) as string,
    })
  }

  expect((await sqs.listMessageMoveTasks({ SourceArn: dead.arn })).Results).toEqual([])
  expect(await dead.counts()).toEqual({ visible: 1, hidden: 0 })
})
