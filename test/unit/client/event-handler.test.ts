import { beforeEach, describe, expect, test, vi } from 'vitest'
import { z } from 'zod'
import {
  defineEvent,
  eventHandler,
  sqsHandler,
  type Inbox,
  type ReceivedEvent,
} from '../../../src/client/drivers/exports.js'
import { CANARY_EVENT_TYPE } from '../../../src/core/relay/canary.js'

const inbox = { handle: async (_, work) => ({ handled: true, value: await work({}) }) } as Inbox<object>
const effect = vi.fn(() => Promise.resolve())
const event = { specversion: '1.0', id: 'e1', type: 'OrderPlaced', data: {} }
const body = JSON.stringify(event)

beforeEach(() => {
  effect.mockClear()
  const warn = vi.spyOn(console, 'warn').mockReturnValue()
  return () => warn.mockRestore()
})

describe('eventHandler', () => {
  const handle = (input: unknown) =>
    eventHandler(inbox, { OrderPlaced: effect, 'Invoice*': effect })(input as ReceivedEvent)

  test.each<[string, unknown]>([
    ['an EventBridge envelope', { id: 'x', 'detail-type': 'OrderPlaced', detail: event }],
    ['a batch from SQS', { Records: [{ messageId: 'm', body }] }],
    ['a batch from SNS', { Records: [{ Sns: { Message: body } }] }],
    ['an array from EventBridge Pipes', [event]],
    ['an HTTP request', { headers: {}, body }],
    ['a bare payload with id and type fields', { id: 'order-42', type: 'express' }],
    ['an unparsed JSON string', body],
    ['an event that was not awaited', Promise.resolve(event)],
  ])('rejects %s with an error that suggests ConsumerQueue', async (_, input) => {
    await expect(handle(input)).rejects.toThrow(/^the input is not an event.*ConsumerQueue/)
    expect(effect).not.toHaveBeenCalled()
  })

  test.each([{ data: null }, { specversion: '1.0' }])(
    'ignores an event type that has no handler, even if the event has only an id, a type and %j',
    async (fields) => {
      await handle({ id: 'e1', type: 'Other', ...fields })

      expect(effect).not.toHaveBeenCalled()
    },
  )

  test('calls the matching handler even if the event has no data or specversion', async () => {
    await handle({ id: 'e1', type: 'OrderPlaced' })
    await eventHandler(inbox, { '*': effect })({ id: 'e1' } as ReceivedEvent)

    expect(effect).toHaveBeenCalledTimes(2)
  })
})

describe('a handler registered under an unsupported wildcard pattern', () => {
  test.each([
    ['Order*', 'OrderPlaced', 1],
    ['Order*', 'Order', 1],
    ['*Placed', 'OrderPlaced', 1],
    ['order.v?', 'order.v📦', 1],
    ['(a*', '(a\nb', 1],
    ['Order*', 'PurchaseOrderPlaced', 0],
    ['Order*', 'orderPlaced', 0],
    ['order.*', 'orders', 0],
    ['order.v?', 'order.v10', 0],
    ['**', CANARY_EVENT_TYPE, 0],
  ])(
    'the %j handler is not called for the event type %j, and sqsHandler reports %i error(s)',
    async (name, type, failures) => {
      for (const handlers of [{ [name]: effect }, [defineEvent(name, { schema: z.unknown() }).handler(effect)]]) {
        const errors: string[] = []
        const handler = sqsHandler(inbox, handlers, (error) => errors.push(String(error)))
        await handler([{ messageId: 'm', body: { ...event, type } }])
        expect(errors).toEqual(
          Array.from({ length: failures }, (): unknown => expect.stringContaining(`the "${name}" handler`)),
        )
      }
      expect(effect).not.toHaveBeenCalled()
    },
  )

  test.each(['*', 'OrderPlaced'])('is ignored if the %j handler matches the event', async (name) => {
    await eventHandler(inbox, { 'Order*': () => Promise.reject(new Error('wrong handler')), [name]: effect })(event)

    expect(effect).toHaveBeenCalledOnce()
  })
})
