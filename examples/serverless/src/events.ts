import { defineEvent } from 'aurora-outbox-relay/data-api'
import * as z from 'zod'

export const orderSchema = z.object({
  orderId: z.uuid(),
  sku: z.string().regex(/^[\w-]{1,64}$/),
  quantity: z.int().min(1).max(1000),
})

export const orderPlaced = defineEvent('OrderPlaced', { version: 1, schema: orderSchema })
