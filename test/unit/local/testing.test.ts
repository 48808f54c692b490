import { expect, onTestFinished, test, vi } from 'vitest'
import * as z from 'zod'
import { createOutbox, defineEvent, sqsHandler, type Inbox } from '../../../src/client/drivers/sql.js'
import { receivedEvent, recordTransaction, sqsEvent } from '../../../src/local/testing.js'

const orderPlaced = defineEvent('OrderPlaced', { schema: z.object({ sku: z.string() }) })
const order = { sku: 'book' }
const stub = () => ({ query: vi.fn() })
const outbox = createOutbox()

test('recordTransaction records events even with fake timers and a second copy of the writer module', async () => {
  vi.resetModules()
  const copy = (await import('../../../src/client/drivers/sql.js')).createOutbox()
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())

  const tx = stub()
  const keyed = orderPlaced(order, { idempotencyKey: 'k' })
  const dated = { eventType: 'Due', payload: { at: new Date(0) }, headers: { a: 'b' }, availableAt: new Date(5) }

  const { value: ids, events } = await recordTransaction(tx, () =>
    copy.write(tx, [keyed, dated, keyed], { onDuplicate: 'skip' }),
  )

  expect(events).toStrictEqual([
    { id: ids[0], eventType: 'OrderPlaced', payload: order, idempotencyKey: 'k' },
    { id: ids[1], ...dated, payload: { at: '1970-01-01T00:00:00.000Z' } },
  ])
  expect(ids[2]).toEqual(ids[0])
  expect(receivedEvent(events[0]!).id).toEqual(ids[0])
  expect(tx.query).not.toHaveBeenCalled()
})

test('recordTransaction rejects an invalid event', async () => {
  const tx = Object.freeze({}) as ReturnType<typeof stub>

  await expect(recordTransaction(tx, () => outbox.write(tx, [{ eventType: '', payload: {} }]))).rejects.toThrow(
    'eventType',
  )
})

test('recordTransaction fails and closes the transaction if a write is not awaited', async () => {
  const tx = Object.freeze({}) as ReturnType<typeof stub>
  const unawaited = () => Promise.resolve(void outbox.write(tx, [orderPlaced(order)]))

  await expect(recordTransaction(tx, unawaited)).rejects.toThrow('await the call')
  await expect(outbox.write(tx, [orderPlaced(order)])).rejects.toThrow('not an open transaction')
})

test('receivedEvent rejects a payload that JSON cannot represent', () => {
  expect(() => receivedEvent({ eventType: 'A', payload: new Map() })).toThrow('Map')
})

test.for([
  ['standard', [0, 1]],
  ['fifo', [0]],
] as const)(
  'sqsHandler treats a batch from sqsEvent with order "%s" like one from that queue type',
  async ([kind, expected]) => {
    const handledPayloads: unknown[] = []
    const inbox = { handle: (_, effect) => effect(undefined) } as Inbox<undefined>
    const failingHandlers = {
      A: ({ data }: { data: unknown }) => Promise.reject(new Error(String(handledPayloads.push(data)))),
    }
    const events = [0, 1].map((payload) => ({ eventType: 'A', payload, orderingKey: 'k' }))

    await sqsHandler(inbox, failingHandlers, () => undefined)(sqsEvent(events, { order: kind }))

    expect(handledPayloads).toEqual(expected)
  },
)

test('sqsEvent rejects input that is not an array of events', () => {
  const event = orderPlaced(order)

  expect(() => sqsEvent(event as never)).toThrow('events must be an array, such as [event], not a value of type object')
  expect(() => sqsEvent([undefined as never])).toThrow('must be an object, not')
})
