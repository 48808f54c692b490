import { expect, test } from 'vitest'
import { createOutbox } from '../../../src/client/drivers/sql.js'

test.each([[undefined], [[]], [{ rows: [] }]])('a plain wrapper whose query returns %o can write', async (result) => {
  const sent: string[] = []
  const query = (sql: string) => {
    sent.push(sql)
    return Promise.resolve(result)
  }
  await createOutbox().write({ query }, [{ eventType: 'OrderCreated', payload: { orderId: 42 } }])
  expect(sent.at(-1)).toMatch(/events/)
})
