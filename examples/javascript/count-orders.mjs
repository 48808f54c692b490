// An idempotent consumer that counts orders per customer and ignores duplicates. On Lambda, use `sqsHandler` instead.
//
//   QUEUE_URL=... DATABASE_URL=postgres://... node count-orders.mjs
import { DeleteMessageCommand, ReceiveMessageCommand, SQSClient } from '@aws-sdk/client-sqs'
import { createInbox, fromSqs } from 'aurora-outbox-relay/pg'
import pg from 'pg'

const sqs = new SQSClient()
const QueueUrl = process.env.QUEUE_URL
const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL })
// Without this listener, an error on an idle connection would crash the process.
pool.on('error', ({ message }) => console.error(message))
const inbox = createInbox({ consumer: 'order-counter', database: pool })

for (;;) {
  const { Messages = [] } = await sqs.send(new ReceiveMessageCommand({ QueueUrl, MaxNumberOfMessages: 10, WaitTimeSeconds: 20 }))
  for (const message of Messages) {
    const event = fromSqs(message)
    // If this throws, the process exits and SQS redelivers the message, which preserves order on a FIFO queue.
    await inbox.handle(event, (tx) => tx.query('UPDATE customers SET orders = orders + 1 WHERE id = $1', [event.data.customerId]))
    await sqs.send(new DeleteMessageCommand({ QueueUrl, ReceiptHandle: message.ReceiptHandle }))
  }
}
