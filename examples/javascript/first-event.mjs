// Writes an event to the local stack (`outbox local`) and waits for it to be delivered.
//
//   node first-event.mjs          (after the `export` lines that `outbox local` prints)
import { randomUUID } from 'node:crypto'
import { DeleteMessageCommand, ReceiveMessageCommand, SQSClient } from '@aws-sdk/client-sqs'
import { createDataApiDatabase, createOutbox } from 'aurora-outbox-relay/data-api'

// Unlike the AWS SDK client, this client doesn't resend a statement after a lost response, which could store the event twice.
const database = createDataApiDatabase({
  resourceArn: process.env.OUTBOX_CLUSTER_ARN,
  secretArn: process.env.OUTBOX_SECRET_ARN,
  database: process.env.OUTBOX_DATABASE,
})
const outbox = createOutbox()

const order = { orderId: randomUUID(), sku: 'book', quantity: 2 }
await database.transaction((tx) => outbox.write(tx, [{ eventType: 'OrderPlaced', payload: order }]))

// This queue receives every event on the local event bus.
const QueueUrl = `${process.env.AWS_ENDPOINT_URL}/000000000000/bus-target`
const sqs = new SQSClient()
const { Messages = [] } = await sqs.send(new ReceiveMessageCommand({ QueueUrl, WaitTimeSeconds: 10 }))
for (const { Body, ReceiptHandle } of Messages) {
  console.log(JSON.parse(Body).detail)
  await sqs.send(new DeleteMessageCommand({ QueueUrl, ReceiptHandle }))
}
