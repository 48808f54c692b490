import { beforeEach, describe, expect, test, vi } from 'vitest'
import { z } from 'zod'
import {
  defineEvent,
  eventHandler,
  sqsHandler,
  type Inbox,
  type ReceivedEvent,
} from '../../../src/client/drivers/shared/exports.js'
import { CANARY_EVENT_TYPE } from '../../../src/core/relay/canary.js'

const inbox = { handle: async (_, work) => ({ handled: true, value: await work({}) }) } as Inbox<object>
const effect = vi.fn(() => Promise.resolve())
const event = { specversion: '1.0', id: 'e1', type: 'OrderPlaced', data: {} }
const body = JSON.stringify(event)

beforeEach(() => void effect.mockClear())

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

  test.each<[string, unknown]>([
    ['no entry', { Other: effect }],
    ['an undefined entry, even if other types are ignored', { OrderPlaced: undefined, '*': null }],
    ['an entry that is not a function', { OrderPlaced: false }],
    ['only a pattern', { 'Order*': effect }],
  ])('fails an event whose type has %s', async (_, handlers) => {
    await expect(eventHandler(inbox, handlers as never)(event)).rejects.toThrow(
      "OrderPlaced has no handler: add one, or ignore the type with { 'OrderPlaced': null }",
    )
  })

  test.each([
    ['its type is null', { OrderPlaced: null, '*': effect }, 'OrderPlaced'],
    ["'*' is null", { '*': null }, 'OrderPlaced'],
    ['it is a canary', { '*': effect }, CANARY_EVENT_TYPE],
  ])('ignores an event without recording it if %s', async (_, handlers, type) => {
    const record = vi.fn()

    await eventHandler({ ...inbox, handle: record }, handlers)({ ...event, type })

    expect(record).not.toHaveBeenCalled()
  })

  test("ignores a type's other versions with null, but passes a raw event to its only typed handler", async () => {
    const typedHandler = defineEvent('OrderPlaced', { schema: z.unknown() }).handler(effect)
    const handleVersion1 = eventHandler(inbox, [typedHandler, { OrderPlaced: null }])

    await handleVersion1({ ...event, eventversion: 2 })
    expect(effect).not.toHaveBeenCalled()

    await handleVersion1(event)
    expect(effect).toHaveBeenCalledOnce()
  })
})

describe("an event's version", () => {
  const other = () => Promise.reject(new Error('wrong handler'))
  const version = (number: number) => defineEvent('OrderPlaced', { version: number, schema: z.unknown() })
  const handle = (handlers: unknown, eventversion: unknown) =>
    eventHandler(inbox, handlers as never)({ ...event, eventversion } as ReceivedEvent)

  test.each<[string, unknown, number, string]>([
    ['a function', { OrderPlaced: effect }, 2, '1'],
    ['a function, while other types are ignored', { OrderPlaced: effect, '*': null }, 2, '1'],
    ["a function, while '*' handles other types", { OrderPlaced: effect, '*': effect }, 2, '1'],
    ["a definition's handler", { OrderPlaced: version(2).handler(effect) }, 3, '2'],
    ['a function beside a later definition', [version(3).handler(effect), { OrderPlaced: effect }], 2, '1, 3'],
  ])("fails if it's too new for %s", async (_, handlers, eventversion, handledVersions) => {
    await expect(handle(handlers, eventversion)).rejects.toThrow(
      `OrderPlaced version ${eventversion} has no handler: add one using defineEvent (versions handled: ${handledVersions})`,
    )
    expect(effect).not.toHaveBeenCalled()
  })

  test.each([1, 0, undefined, null, '2'])("reaches a function that's registered by name if it is %j", async (value) => {
    await handle({ OrderPlaced: effect }, value)

    expect(effect).toHaveBeenCalledOnce()
  })

  test.each<[string, unknown]>([
    ["'*'", { '*': effect }],
    ['its definition under the name of its type', { OrderPlaced: version(2).handler(effect) }],
    ['its definition beside a function', [version(2).handler(effect), { OrderPlaced: other }]],
  ])('reaches %s if it is 2', async (_, handlers) => {
    await handle(handlers, 2)

    expect(effect).toHaveBeenCalledOnce()
  })
})

test.each<[string, unknown]>([
  ['type has no handler', { Other: effect }],
  ['version has no handler', { OrderPlaced: effect }],
  ['type only matches a pattern', { 'Order*': effect, '*': null }],
])('an event that the inbox has recorded succeeds although its %s', async (_, handlers) => {
  const skip = vi.fn(() => Promise.resolve({ handled: false as const }))

  await eventHandler({ ...inbox, handle: skip }, handlers as never)({ ...event, eventversion: 2 })

  expect(skip).toHaveBeenCalledOnce()
})

describe('a handler registered under an unsupported wildcard pattern while other types are ignored', () => {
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
      for (const handlers of [{ [name]: effect }, defineEvent(name, { schema: z.unknown() }).handler(effect)]) {
        const errors: string[] = []
        const handler = sqsHandler(inbox, [handlers, { '*': null }], (error) => errors.push(String(error)))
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
