import { createDataApiDatabase, createInbox, sqsHandler } from 'aurora-outbox-relay/data-api'
import { orderPlaced } from './events.js'

const database = createDataApiDatabase({ defaultDeadlineMs: 25_000 })
const inbox = createInbox({ consumer: 'warehouse', database, retentionDays: 30 })

/** Appends each order to the list of picks, so that the first order for an article is served first. */
export const handler = sqsHandler(
  inbox,
  [
    orderPlaced.handler(async ({ data }, tx) => {
      await tx.execute('INSERT INTO picks (order_id, sku, quantity) VALUES (CAST(:orderId AS uuid), :sku, :quantity)', data)
    }),
  ],
  // Only a thrown error counts in the function's metric Errors, which the stack's alarm watches.
  { throwOnFullBatchFailure: true },
)
