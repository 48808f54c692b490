import { describe, expect, it, vi } from 'vitest'
import { createOutbox, OutboxError, type NewEvent, type WriteOptions } from '../../../src/client/drivers/sql.js'
import { recordTransaction } from '../../../src/local/testing.js'

const outbox = createOutbox()
const unkeyed = { eventType: 'Credited', payload: {} }
const keyed = { ...unkeyed, idempotencyKey: 'payment-7' }

function record(events: readonly NewEvent[], options: WriteOptions) {
  return recordTransaction({ query: vi.fn() }, (tx) => outbox.write(tx, events, options))
}

describe("outbox.write's onDuplicate option", () => {
  it('"throw" raises DuplicateEvent with the original event\'s ID if an earlier call used the idempotencyKey', async () => {
    let originalIds: readonly string[] = []

    const recording = recordTransaction({ query: vi.fn() }, async (tx) => {
      originalIds = await outbox.write(tx, [keyed])
      await outbox.write(tx, [unkeyed, keyed], { onDuplicate: 'throw' })
    })

    await expect(recording).rejects.toBeInstanceOf(OutboxError)
    await expect(recording).rejects.toMatchObject({ code: 'DuplicateEvent', eventId: originalIds[0] })
  })

  it('"throw" raises InvalidEvent if an idempotencyKey repeats within one call', async () => {
    const recording = record([keyed, unkeyed, unkeyed, keyed], { onDuplicate: 'throw' })

    await expect(recording).rejects.toMatchObject({ code: 'InvalidEvent', field: 'idempotencyKey' })
    await expect(recording).rejects.toThrow('events[0] and events[3]')
  })

  it.each(['skip', undefined] as const)('a duplicate event is skipped if onDuplicate is %s', async (onDuplicate) => {
    const { events } = await record([keyed, keyed], { onDuplicate })

    expect(events).toHaveLength(1)
  })

  it.each([
    ['error', '"error"'],
    [true, 'a value of type boolean'],
  ])('the value "%s" is rejected with an error that lists the valid values', async (onDuplicate, description) => {
    const recording = record([keyed], { onDuplicate } as WriteOptions)

    await expect(recording).rejects.toThrow(`onDuplicate must be "skip" or "throw", not ${description}`)
  })

  it('passing "throw" instead of an options object is rejected', async () => {
    const recording = record([keyed], 'throw' as unknown as WriteOptions)

    await expect(recording).rejects.toThrow('options must be an object such as { onDuplicate: "throw" }')
  })

  it('a duplicate event is skipped if Array.map passes its index as the options argument', async () => {
    const { events } = await recordTransaction({ query: vi.fn() }, (tx) =>
      Promise.all([[keyed], [keyed]].map(outbox.write.bind(outbox, tx))),
    )

    expect(events).toHaveLength(1)
  })
})
