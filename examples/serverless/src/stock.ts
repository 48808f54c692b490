import { createInbox, sqsHandler } from 'aurora-outbox-relay/data-api'
import { connect } from './database.js'
import { orderPlaced } from './events.js'

export const inbox = createInbox({ consumer: 'stock', database: connect('STOCK_SECRET_ARN') })

export const handler = sqsHandler(inbox, [
  orderPlaced.handler(async ({ data: { sku, quantity } }, tx) => {
    const sql = 'UPDATE stock SET available = available - :quantity WHERE sku = :sku'
    const { updatedRows } = await tx.execute(sql, { sku, quantity })
    if (updatedRows === 0) throw Object.assign(new Error(`the stock has no article ${sku}`), { code: 'UnknownArticle' })
  }),
])
