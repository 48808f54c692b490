// Test doubles for `sqsHandler`'s `sqs` option.
import { vi } from 'vitest'
import { createInbox, type AnyTransaction } from '../../../src/client/drivers/sql.js'

export const QUEUE_ARN = 'arn:aws:sqs:us-east-1:111122223333:stock'

/** Every event is new to this inbox. */
export function createEmptyInbox() {
  const query = () => Promise.resolve([{ version: 'PostgreSQL', recorded: 1, markable: 1, present: 0 }])
  return createInbox({
    database: { transaction: (work: (tx: AnyTransaction) => Promise<never>) => work({ query }) },
    consumer: 'stock',
  })
}

export interface VisibilityEntry {
  readonly Id: string
  readonly ReceiptHandle: string
  readonly VisibilityTimeout: number
}

/** Imitates the SDK's `SQS` class. If `maxAttempts` is Infinity, the queue has no dead-letter queue. */
export function createFakeSqs(maxAttempts: number, visibilitySeconds: number) {
  const Attributes: Record<string, string> = { VisibilityTimeout: String(visibilitySeconds) }
  if (maxAttempts !== Infinity) {
    Attributes['RedrivePolicy'] = JSON.stringify({ maxReceiveCount: maxAttempts })
  }

  return {
    send: vi.fn(),
    getQueueUrl: vi.fn((_input: object, _options: { abortSignal: AbortSignal }) =>
      Promise.resolve({ QueueUrl: 'the URL from SQS' }),
    ),
    getQueueAttributes: vi.fn(() => Promise.resolve({ Attributes })),
    changeMessageVisibilityBatch: vi.fn((_input: { Entries: VisibilityEntry[] }): Promise<object> =>
      Promise.resolve({}),
    ),
  }
}

/** Builds a record for an event of type `A`. The ID also serves as the event ID and the receipt handle. */
export function buildRecord(id: string, { attempt = 1, firstReceiveMs = Date.now(), arn = QUEUE_ARN } = {}) {
  return {
    messageId: id,
    receiptHandle: id,
    body: JSON.stringify({ specversion: '1.0', id, type: 'A', subject: 'order-42', data: 'secret' }),
    eventSourceARN: arn,
    attributes: { ApproximateReceiveCount: String(attempt), ApproximateFirstReceiveTimestamp: String(firstReceiveMs) },
  }
}
