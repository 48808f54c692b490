import { describe, expect, it } from 'vitest'
import { createOutbox, type NewEvent } from '../../../src/client/drivers/sql.js'
import { FAILED_WRITE } from '../../../src/store/shared/failed-write.js'
import { recordTransaction } from '../../../src/local/testing.js'

const keyed = { eventType: 'Credited', payload: {}, idempotencyKey: 'payment-7' }
const invalid = { eventType: '', payload: {} }
const write = (tx: object, event: NewEvent) => createOutbox().write(tx as never, [event])

describe('recordTransaction', () => {
  it.each([
    ['InvalidEvent', invalid],
    ['DuplicateEvent', keyed],
  ])('fails like a commit if the service catches the %s error of a write', async (code, event) => {
    const recording = recordTransaction({}, async (tx) => {
      await write(tx, keyed)
      await write(tx, event).catch(() => undefined)
    })

    await expect(recording).rejects.toMatchObject({ message: FAILED_WRITE, cause: { code } })
  })

  it("doesn't carry a failure over to the stub's next transaction", async () => {
    const tx = {}
    await expect(recordTransaction(tx, () => write(tx, invalid))).rejects.toThrow('eventType')

    const { events } = await recordTransaction(tx, () => write(tx, keyed))

    expect(events).toHaveLength(1)
  })
})
