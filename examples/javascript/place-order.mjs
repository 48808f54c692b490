// Writes an order and its event in one transaction using the RDS Data API.
//
//   OUTBOX_CLUSTER_ARN=... OUTBOX_SECRET_ARN=... OUTBOX_DATABASE=... node place-order.mjs 42 7 19.90
//
// The endpoint, region and credentials come from the standard AWS SDK configuration, including AWS_ENDPOINT_URL.
import { createDataApiDatabase, createOutbox } from 'aurora-outbox-relay/data-api'

const database = createDataApiDatabase({
  resourceArn: process.env.OUTBOX_CLUSTER_ARN,
  secretArn: process.env.OUTBOX_SECRET_ARN,
  database: process.env.OUTBOX_DATABASE,
})
const outbox = createOutbox()

const [orderId, customerId, total] = process.argv.slice(2)

const [eventId] = await database.transaction(async (tx) => {
  await tx.execute(
    'INSERT INTO orders (id, customer_id, total) VALUES (CAST(:id AS bigint), CAST(:customer AS bigint), CAST(:total AS numeric))',
    { id: orderId, customer: customerId, total },
  )
  // Write the event last because its ordering key stays locked until the commit.
  return outbox.write(tx, [
    {
      eventType: 'OrderCreated',
      aggregateType: 'order',
      aggregateId: `order-${orderId}`,
      orderingKey: `customer-${customerId}`,
      payload: { orderId: Number(orderId), customerId: Number(customerId), total },
    },
  ])
})

process.stdout.write(`${eventId}\n`)
