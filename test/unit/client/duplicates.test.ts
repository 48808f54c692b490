import { describe, expect, it, vi } from 'vitest'
import { createOutbox, OutboxError, type NewEvent, type WriteOptions } from '../../../src/client/drivers/sql.js'
import { recordTransaction } from '../../../src/local/testing.js'

const outbox = createOutbox()
const unkeyed = { eventType: 'Credited', payload: {} }
const keyed = { ...unkeyed, idempotencyKey: 'payment-7' }

function record(events: readonly NewEvent[], options?: WriteOptions) {
  return recordTransaction({ query: vi.fn() }, (tx) => outbox.write(tx, events, options))
}

describe("outbox.write's onDuplicate option", () => {
  it("defaults to raising DuplicateEvent with the original event's ID if an earlier call used the idempotencyKey", async () => {
    let originalIds: readonly string[] = []

    const recording = recordTransaction({ query: vi.fn() }, async (tx) => {
      originalIds = await outbox.write(tx, [keyed])
      await outbox.write(tx, [unkeyed, keyed])
    })

    await expect(recording).rejects.toBeInstanceOf(OutboxError)
    await expect(recording).rejects.toMatchObject({ code: 'DuplicateEvent', eventId: originalIds[0] })
  })

  it('defaults to raising InvalidEvent if an idempotencyKey repeats within one call', async () => {
    const recording = record([keyed, unkeyed, unkeyed, keyed])

    await expect(recording).rejects.toMatchObject({ code: 'InvalidEvent', field: 'idempotencyKey' })
    await expect(recording).rejects.toThrow('events[0] and events[3]')
  })

  it('"skip" stores only the first event with a key', async () => {
    const { events } = await record([keyed, keyed], { onDuplicate: 'skip' })

    expect(events).toHaveLength(1)
  })

  it.each([
    ['error', '"error"'],
    [true, 'a value of type boolean'],
  ])('the value "%s" is rejected with an error that lists the valid values', async (onDuplicate, description) => {
    const recording = record([keyed], { onDuplicate } as WriteOptions)

    await expect(recording).rejects.toThrow(`onDuplicate must be "skip" or "throw", not ${description}`)
  })

  it('keeps its default if Array.map passes its index as the options argument', async () => {
    const recording = recordTransaction({ query: vi.fn() }, (tx) =>
      Promise.all([[keyed], [keyed]].map(outbox.write.bind(outbox, tx))),
    )

    await expect(recording).rejects.toMatchObject({ code: 'DuplicateEvent' })
  })
})
