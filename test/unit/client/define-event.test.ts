import { type } from 'arktype'
import * as v from 'valibot'
import { describe, expect, expectTypeOf, it } from 'vitest'
import { z } from 'zod'
import {
  defineEvent,
  InvalidEventError,
  type EventHandler,
  type NewEvent,
  type ReceivedEvent,
} from '../../../src/client/drivers/shared/exports.js'
import { printError } from '../../support/telemetry/printed-error.js'

const definitions = {
  zod: defineEvent('OrderCreated', {
    version: 2,
    schema: z.object({ orderId: z.number(), lines: z.array(z.object({ sku: z.email() })) }),
  }),
  valibot: defineEvent('OrderCreated', {
    version: 2,
    schema: v.object({ orderId: v.number(), lines: v.array(v.object({ sku: v.pipe(v.string(), v.email()) })) }),
  }),
  arktype: defineEvent('OrderCreated', {
    version: 2,
    schema: type({ orderId: 'number', lines: type({ sku: 'string.email' }).array() }),
  }),
}
interface Order {
  orderId: number
  lines: { sku: string }[]
}
const order: Order = { orderId: 42, lines: [{ sku: 'a@example.com' }] }

/** Returns the error that `attempt` throws. */
function captureError(attempt: () => unknown): Error {
  try {
    attempt()
  } catch (error) {
    if (error instanceof Error) {
      return error
    }
  }
  throw new Error('was not refused')
}

describe.each(Object.entries(definitions))('an event defined with %s', (_validator, orderCreated) => {
  it("has the definition's type and version with the caller's payload and ordering key", () => {
    expect(orderCreated(order, { orderingKey: 'order-42' })).toEqual({
      eventType: 'OrderCreated',
      eventVersion: 2,
      orderingKey: 'order-42',
      payload: order,
    })
  })

  it.each([
    ['payload.orderId', { ...order, orderId: 'secret' }],
    ['payload.orderId', { lines: [] }],
    ['payload.lines[1].sku', { orderId: 1, lines: [...order.lines, { sku: 'secret' }] }],
  ])('is rejected for an invalid %s with an error that names the field but omits its value', (field, payload) => {
    const error = captureError(() => orderCreated(payload as Order))

    expect(error).toBeInstanceOf(InvalidEventError)
    expect(error).toMatchObject({ field })
    expect(error.cause).toBeUndefined()
    expect(error.message).toMatch(/^payload\S+ of OrderCreated is invalid: .*\b(expected|invalid|must be)\b.*[\w"]$/i)
    expect(error.message).not.toContain('secret')
  })

  it('reaches its handler only if the received payload is valid', async () => {
    const handlerCalls: unknown[] = []
    const handler = orderCreated.handler<string>(({ id, data }, tx) =>
      Promise.resolve(handlerCalls.push([id, data.orderId, tx])),
    )
    const event = { id: 'e1', type: 'OrderCreated' }

    await handler({ ...event, data: order }, 'tx')

    await expect(handler({ ...event, data: { orderId: 'secret' } }, 'tx')).rejects.toMatchObject({
      code: 'InvalidEvent',
    })
    expect(handlerCalls).toEqual([['e1', 42, 'tx']])
  })
})

describe('the error for an invalid payload', () => {
  const reject = (schema: Parameters<typeof defineEvent>[1]['schema'], payload: unknown) =>
    captureError(() => defineEvent('Paid', { schema })(payload))
  /** Quotes the value first, as Joi's `pattern()` does. */
  const quotingSchema = {
    '~standard': {
      version: 1 as const,
      validate: (payload: unknown) => ({
        issues: [{ message: `"${(payload as { card: string }).card}" fails to match the pattern`, path: ['card'] }],
      }),
    },
  }
  const quoteAs = (message: string) => z.object({ card: z.string().refine(() => false, message) })
  const twoProblems = type({ card: 'string' }).narrow((_, context) => {
    context.mustBe('paid')
    return context.mustBe('signed')
  })
  const lowercasedCard = type({ card: type('string.lower').to('string.digits == 16') })
  const longKey = 'jane'.repeat(11)
  const shares = { shares: { 'jane@example.com': '12.50' } }
  const arkShares = type({ shares: { '[string]': 'number' } })

  it.each([
    ['two ArkType rules', type({ card: 'string.digits == 16' }), { card: 'jane 4111' }, 'payload.card'],
    ['a value that ArkType escapes', type({ card: 'string.digits == 16' }), { card: '"jane" 41' }, 'payload.card'],
    [
      "ArkType's JSON parser",
      type({ card: 'string.json.parse' }),
      { card: '{"kind":"a credit card","holder":jane}' },
      'payload.card',
    ],
    ['a validator that quotes the value', quotingSchema, { card: 'jane 4111' }, 'payload.card'],
    ['a quoted value that contains "but"', quotingSchema, { card: 'jane but 4111' }, 'payload.card'],
    ['a value in single quotes', quoteAs("'jane 4111' is unknown"), { card: ' jane 4111' }, 'payload.card'],
    ['a value shortened with dots', quoteAs('"jane 4111..." is unknown'), { card: 'jane 4111 1111' }, 'payload.card'],
    ['a value shortened with an ellipsis', quoteAs('jane 4111… is unknown'), { card: 'jane 4111 11' }, 'payload.card'],
    ['two problems in an ArkType object', twoProblems, { card: '1) must be... jane' }, 'payload'],
    [
      'a value that ArkType 2 transformed',
      quoteAs('card ("jane 4111") must be...\n  ◦ digits'),
      { card: 'JANE 4111' },
      'payload.card',
    ],
    ['two ArkType rules after a transformation', lowercasedCard, { card: 'JANE 4111' }, 'payload.card'],
    [
      'a long key that ArkType prints unquoted',
      arkShares.or({ total: 'number' }),
      { shares: { [longKey]: '1' } },
      'payload',
    ],
    ['a Zod record', z.object({ shares: z.record(z.string(), z.number()) }), shares, 'payload.shares.*'],
    ['a strict Zod object', z.object({ shares: z.strictObject({}) }), shares, 'payload.shares'],
    ['a Valibot record', v.object({ shares: v.record(v.string(), v.number()) }), shares, 'payload.shares.*'],
    ['an ArkType record', arkShares, shares, 'payload.shares.*'],
    ['a key that ArkType escapes', arkShares, { shares: { 'jane "but" doe': '1' } }, 'payload.shares.*'],
    ['a record in an ArkType union', arkShares.or({ total: 'number' }), shares, 'payload'],
  ])('is printed without data for %s', (_, schema, payload, path) => {
    const error = reject(schema, payload)

    expect(error.message).toContain(`${path} of Paid is invalid`)
    expect(printError(error)).not.toContain('jane')
  })

  it('omits only the received value for a similar Valibot option', () => {
    const { message } = reject(v.array(v.picklist(['payment_pending'])), ['payment_refunded'])

    expect(message).toBe('payload[0] of Paid is invalid: Invalid type: Expected "payment_pending"')
  })

  it("has a record's exact key in field", () => {
    expect(reject(arkShares, shares)).toHaveProperty('field', 'payload.shares.jane@example.com')
  })

  it.each([
    ['a masked key', arkShares, shares, 'must be a number'],
    [
      'a similar Zod option',
      z.array(z.enum(['payment_pending', 'payment_failed'])),
      ['payment_refunded'],
      '"payment_failed"',
    ],
    ['the start of an option', z.array(z.enum(['cancelled', 'paid'])), ['cancel'], '"cancelled"'],
    ['a value at an exclusive limit', z.number().lt(1000), 1000, '<1000'],
    [
      'another URL',
      z.array(z.string().startsWith('https://shop.example.com/')),
      ['https://other.test/'],
      'https://shop.',
    ],
    ['a word of the message', quoteAs('a refund needs a paid order'), { card: 'refund' }, 'a refund needs a paid'],
    ['two problems in an ArkType object', twoProblems, { card: '4111' }, 'invalid: must be paid'],
    [
      'two problems in ArkType 2',
      quoteAs('card ("4111") must be...\n  ◦ paid\n  ◦ signed'),
      { card: '4111' },
      'card must be...\n  ◦ paid\n  ◦ signed',
    ],
    ['a short key', z.record(z.string(), z.number().max(100)), { 1: 200 }, '<=100'],
    ['a long array', z.array(z.number()).max(1000), Array.from({ length: 2000 }, () => 1), '<=1000 items'],
    [
      "a schema's own message",
      z.object({ status: z.string() }).refine(() => false, 'a paid order needs a date'),
      { status: 'paid' },
      'a paid order needs a date',
    ],
  ])('says what was expected for %s', (_, schema, payload, expectation) => {
    expect(reject(schema, payload).message).toContain(expectation)
  })
})

it('defineEvent validates a payload in its serialized form, where a Date is a string', () => {
  const moved = { at: new Date('2026-11-29T10:00:00Z') }

  expect(captureError(() => defineEvent('Moved', { schema: z.object({ at: z.date() }) })(moved))).toMatchObject({
    field: 'payload.at',
  })
  expect(defineEvent('Moved', { schema: z.object({ at: z.coerce.date() }) })(moved).payload).toEqual({
    at: '2026-11-29T10:00:00.000Z',
  })
})

describe("a typed event's payload", () => {
  const placed = defineEvent('Placed', {
    schema: z.object({ id: z.coerce.string(), lines: z.array(z.number()), note: z.string().default('none') }),
  })

  it("is the validated input without the schema's transforms, defaults or later changes", () => {
    const input = { id: 1, lines: [1] }

    const { payload } = placed(input)
    input.lines.push(2)

    expect(payload).toEqual({ id: 1, lines: [1] })
  })

  it('is frozen at every level', () => {
    const payload = placed({ id: 1, lines: [1] }).payload as { lines: number[] }

    expect(() => Object.assign(payload, { password: 'secret' })).toThrow(TypeError)
    expect(() => payload.lines.push(2)).toThrow(TypeError)
  })

  const text = '{"id":12345678901234567891,"lines":[]}'
  const { rawJSON } = JSON as { rawJSON?: (text: string) => unknown }

  it('keeps the digits of JSON text', () => {
    expect(placed(text as never).payload).toBe(text)
  })

  it.runIf(rawJSON)('keeps the digits of JSON.rawJSON', () => {
    expect(placed({ id: rawJSON?.('12345678901234567891'), lines: [] }).payload).toBe(text)
  })
})

it.each([
  ['is asynchronous', z.string().refine(() => Promise.resolve(true))],
  [
    'throws',
    z.string().refine(() => {
      throw new Error('a bug')
    }),
  ],
])('building an event throws a Configuration error if a refinement in its Zod schema %s', (_what, sku) => {
  const error = captureError(() => defineEvent('OrderCreated', { schema: z.object({ sku }) })({ sku: 'x' }))

  expect(error).toMatchObject({ code: 'Configuration', setting: 'schema' })
  expect(error.message).toContain('the schema for OrderCreated returns a promise')
})

describe('the types of a defined event', () => {
  it("a payload's type is inferred from the schema of each validator", () => {
    for (const orderCreated of Object.values(definitions)) {
      expectTypeOf(orderCreated).parameter(0).toEqualTypeOf<Order>()
    }

    expectTypeOf(definitions.zod(order)).toEqualTypeOf<NewEvent>()
    // @ts-expect-error orderId must be a number
    expect(() => definitions.zod({ ...order, orderId: '42' })).toThrow('orderId')

    // @ts-expect-error the definition sets the version
    definitions.zod(order, { eventVersion: 3 })
  })

  it("a received payload has the schema's output type", () => {
    const moved = defineEvent('Moved', { schema: z.object({ at: z.iso.datetime().transform((at) => new Date(at)) }) })

    expectTypeOf(moved).parameter(0).toEqualTypeOf<{ at: string }>()

    const handler: EventHandler<'tx'> = moved.handler((event, tx) => {
      expectTypeOf(event).toEqualTypeOf<ReceivedEvent<{ at: Date }>>()
      expectTypeOf(tx).toEqualTypeOf<'tx'>()
      expect(event.data.at.getUTCFullYear()).toBe(2026)
      return Promise.resolve()
    })
    return handler({ id: 'e1', type: 'Moved', data: { at: '2026-11-29T10:00:00Z' } }, 'tx')
  })
})

it.each(Object.entries(definitions))('%s explains why a number of 2^53 or more is rejected', (_, orderCreated) => {
  const error = captureError(() => orderCreated({ ...order, orderId: 2 ** 53 }))

  expect(error.message).toContain('An integer of 2^53 or more arrives as a string')
  expect(printError(error)).not.toContain(String(2 ** 53))
})
