import { createDataApiDatabase, createInbox, sqsHandler } from 'aurora-outbox-relay/data-api'
import { orderPlaced } from './events.js'

const database = createDataApiDatabase({ defaultDeadlineMs: 25_000 })
// A record must outlive every copy of its event, and the queues keep a message for 14 days.
const inbox = createInbox({ consumer: 'stock', database, retentionDays: 30 })

export const handler = sqsHandler(inbox, [
  orderPlaced.handler(async ({ data: { sku, quantity } }, tx) => {
    const sql = 'UPDATE stock SET available = available - :quantity WHERE sku = :sku'
    const { updatedRows } = await tx.execute(sql, { sku, quantity })
    if (updatedRows === 0) throw Object.assign(new Error(`the stock has no article ${sku}`), { code: 'UnknownArticle' })
  }),
])
