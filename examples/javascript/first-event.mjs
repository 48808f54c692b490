// Writes one event into the outbox of `outbox local`, and waits for the message.
//
//   node first-event.mjs          (after the `export` lines that `outbox local` prints)
import { DeleteMessageCommand, ReceiveMessageCommand, SQSClient } from '@aws-sdk/client-sqs'
import { createDataApiDatabase, createOutbox } from 'aurora-outbox-relay/data-api'

// The AWS SDK's own client would resend a statement whose response was lost, and so store the event twice. This one does not.
const database = createDataApiDatabase({
  resourceArn: process.env.OUTBOX_CLUSTER_ARN,
  secretArn: process.env.OUTBOX_SECRET_ARN,
  database: process.env.OUTBOX_DATABASE,
})
const outbox = createOutbox()

await database.transaction((tx) => outbox.write(tx, [{ eventType: 'OrderCreated', payload: { orderId: 42 } }]))

// everything on the local event bus arrives in this queue too
const QueueUrl = `${process.env.AWS_ENDPOINT_URL}/000000000000/bus-target`
const sqs = new SQSClient()
const { Messages = [] } = await sqs.send(new ReceiveMessageCommand({ QueueUrl, WaitTimeSeconds: 10 }))
for (const { Body, ReceiptHandle } of Messages) {
  console.log(JSON.parse(Body).detail)
  await sqs.send(new DeleteMessageCommand({ QueueUrl, ReceiptHandle }))
}
