import { queueArn } from '../config/resources.js'
import { REGION } from '../protocol/service-call.js'
import type { ReceivedMessage, Sqs } from './sqs.js'

/** The event with which SQS invokes a Lambda function. It satisfies `SQSEvent` of `@types/aws-lambda`. */
export interface SqsEvent {
  /** The messages, in the order in which the queue returned them. */
  readonly Records: SqsEventRecord[]
}

/** One message of an `SqsEvent`. */
export interface SqsEventRecord {
  /** The id that SQS gave the message. It is not the event's id. */
  readonly messageId: string
  /** It is no longer valid, because the message has been deleted. */
  readonly receiptHandle: string
  /** The message's text. */
  readonly body: string
  /** The checksum of `body`. */
  readonly md5OfBody: string
  /** What SQS records about the message. The last three are set in a FIFO queue. */
  readonly attributes: Record<
    'ApproximateReceiveCount' | 'ApproximateFirstReceiveTimestamp' | 'SenderId' | 'SentTimestamp',
    string
  > &
    Partial<Record<'MessageGroupId' | 'MessageDeduplicationId' | 'SequenceNumber', string>>
  /** The attributes that the sender set, by name. */
  readonly messageAttributes: Record<string, Record<'dataType', string> & Partial<Record<'stringValue' | 'binaryValue', string>>>
  /** It is the same for every queue. */
  readonly eventSource: 'aws:sqs'
  /** The queue's ARN. */
  readonly eventSourceARN: string
  /** The queue's region. */
  readonly awsRegion: string
}

/** Empties a queue, and returns its messages as one event. */
export async function receiveAsEvent(sqs: Sqs, queueName: string): Promise<SqsEvent> {
  const Records: SqsEventRecord[] = []
  for (;;) {
    const messages = await sqs.take(queueName)
    if (messages.length === 0) return { Records }
    Records.push(...messages.map((message) => recordOf(message, queueName)))
  }
}

export function recordOf(message: ReceivedMessage, queueName: string): SqsEventRecord {
  const messageAttributes = Object.entries(message.MessageAttributes ?? {}).map(
    ([name, { DataType, StringValue = '', BinaryValue }]) => {
      const base64 = BinaryValue instanceof Uint8Array ? Buffer.from(BinaryValue).toString('base64') : BinaryValue
      const value = base64 === undefined ? { stringValue: StringValue } : { binaryValue: base64 }
      return [name, { ...value, stringListValues: [], binaryListValues: [], dataType: DataType }] as const
    },
  )
  return {
    messageId: message.MessageId,
    receiptHandle: message.ReceiptHandle,
    body: message.Body,
    md5OfBody: message.MD5OfBody,
    attributes: message.Attributes as SqsEventRecord['attributes'],
    messageAttributes: Object.fromEntries(messageAttributes),
    eventSource: 'aws:sqs',
    eventSourceARN: queueArn(queueName),
    awsRegion: REGION,
  }
}
