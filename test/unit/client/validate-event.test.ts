import { runInNewContext } from 'node:vm'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { InvalidEventError } from '../../../src/core/model/errors.js'
import { createOutbox, type DataApiTransaction, type NewEvent } from '../../../src/client/drivers/data-api.js'
import { toEventRow } from '../../../src/client/writer/validate-event.js'

const id = '0197f3a2-0000-7000-8000-000000000000'
const buildEvent = (overrides: object): NewEvent => ({ eventType: 'OrderCreated', payload: {}, ...overrides })
const captureRejection = (overrides: object): InvalidEventError => {
  try {
    toEventRow(buildEvent(overrides), id)
  } catch (error) {
    if (error instanceof InvalidEventError) {
      return error
    }
    throw error
  }
  throw new Error('was not refused')
}

describe('a payload', () => {
  test.each([
    [{ orderId: 42 }, '{"orderId":42}'],
    [[1, 2], '[1,2]'],
    [7, '7'],
    [true, 'true'],
    [null, 'null'],
    ['{"orderId": 12345678901234567890}', '{"orderId": 12345678901234567890}'],
    [' [1] ', ' [1] '],
    ['null', 'null'],
    ['{"half":"\\ud800"}', '{"half":"\\ud800"}'],
    [{ half: '\ud800' }, '{"half":"\\ud800"}'],
  ])('%o is written as %s', (payload, text) => {
    expect(toEventRow(buildEvent({ payload }), id).payload).toBe(text)
  })

  test.each<[string, unknown, RegExp]>([
    ['double-encoded JSON', '"{\\"orderId\\":42}"', /bare JSON string, so it was probably encoded twice/],
    ['a bare JSON string with leading whitespace', '\n "x"', /bare JSON string/],
    ['a string that is not JSON', 's3cret', /is a string but is not valid JSON/],
    ['an empty string', '', /is a string but is not valid JSON/],
    ['JSON with an unpaired surrogate', '{"a":"\ud800"}', /unpaired Unicode surrogate/],
    ['a date', new Date(), /is a Date, which serializes to a bare JSON string/],
    ['undefined', undefined, /not undefined/],
    ['a function', () => 1, /not a value of type function/],
    ['NaN', NaN, /must be a finite number/],
  ])('is rejected if it is %s', (_what, payload, message) => {
    const error = captureRejection({ payload })

    expect(error).toMatchObject({ code: 'InvalidEvent', field: 'payload' })
    expect(error.message).toMatch(message)
    expect(`${error.message} ${String(error.cause)}`).not.toContain('s3cret')
  })

  class Marker {
    describe(): string {
      return 'marker'
    }
  }

  class Money {
    readonly #cents = 5
    get cents(): number {
      return this.#cents
    }
  }

  test.each<[string, unknown]>([
    ['a Promise', Promise.resolve('s3cret')],
    ['an instance of Map', new Map([['a', 's3cret']])],
    ['an instance of Set', new Set(['s3cret'])],
    ['an instance of Error', Object.assign(new Error('s3cret'), { code: 7 })],
    ['an instance of RegExp', /s3cret/],
    ['an instance of ArrayBuffer', new ArrayBuffer(1)],
    ['an instance of URLSearchParams', new URLSearchParams('a=s3cret')],
    ['an instance of Array Iterator', ['s3cret'].values()],
    ['an object that exposes its data only through getters', new Money()],
    ['an object with only inherited properties', Object.create({ a: 's3cret' })],
    ['an object with only inherited properties', Object.create(Object.create({ a: 's3cret' }) as object)],
    ['an invalid Date', new Date(NaN)],
    ['a bigint', 1n],
    ['a symbol', Symbol('s3cret')],
    ['Infinity', Infinity],
  ])("is rejected with the field's path if it contains %s", (description, value) => {
    expect(captureRejection({ payload: value }).field).toBe('payload')

    const { message } = captureRejection({ payload: { lines: [{}, { value }] } })
    expect(message).toContain(`payload.lines[1].value is ${description}, which JSON cannot represent`)
    expect(message).not.toContain('s3cret')
  })

  test('is encoded like JSON.stringify if no data would be lost', () => {
    const payload = {
      absent: undefined,
      method: () => 1,
      empty: [{}, [], null, Object.create(null) as object, new Uint8Array()],
      markers: [new Marker(), Object.create({ method: () => 1, absent: undefined }) as object],
      entity: Object.assign(Object.create({ table: 'orders' }) as object, { id: 1 }),
      extendedRealm: runInNewContext('Object.prototype.added = 1; ({})') as object,
      converted: [new Date(0), Buffer.from('a'), Object.assign(new Map(), { toJSON: () => 1 })],
    }

    expect(toEventRow(buildEvent({ payload }), id).payload).toBe(JSON.stringify(payload))
  })

  test.each<[string, string, unknown]>([
    ['only plain data', 'without', { text: 'é"', list: [1.5, null, undefined, true], at: new Date(0), no: undefined }],
    ['a class instance', 'with', { marker: new Marker() }],
    ['a toJSON method', 'with', { converted: { toJSON: () => 1 } }],
    ['a date with its own toJSON method', 'with', [Object.assign(new Date(0), { toJSON: () => 1 })]],
    ['a tagged object', 'with', [{ id: 1, [Symbol.toStringTag]: 'Order' }]],
    ['60 levels', 'with', JSON.parse(`${'['.repeat(60)}${']'.repeat(60)}`)],
  ])('that has %s is encoded %s the slow checks of a replacer', (_, expected, payload) => {
    const json = JSON.stringify(payload)
    const stringify = vi.spyOn(JSON, 'stringify')
    onTestFinished(() => stringify.mockRestore())

    const row = toEventRow(buildEvent({ payload }), id)

    const [, replacer] = stringify.mock.calls.find(([value]) => value === payload) ?? []
    expect(row.payload).toBe(json)
    expect(replacer === undefined ? 'without' : 'with').toBe(expected)
  })

  test('of plain data is rejected without being encoded if its repeated parts are too large', () => {
    // The text would have 2^40 copies of the innermost array.
    let payload: unknown[] = []
    for (let level = 0; level < 40; level++) {
      payload = [payload, payload]
    }

    expect(captureRejection({ payload }).message).toContain('at most 1000000 bytes')
  })

  test.each<[string, (length: number) => unknown]>([
    ['a string', (length) => ['x'.repeat(length - '[""]'.length)]],
    ['multibyte text', (length) => [`${'é'.repeat(400_000)}${'x'.repeat(length - 800_004)}`]],
    ['small elements', (length) => [10 ** (length - 999_999), ...Array.from({ length: 499_998 }, () => 0)]],
  ])('of %s is accepted up to exactly 1,000,000 bytes', (_, build) => {
    expect(Buffer.byteLength(toEventRow(buildEvent({ payload: build(1_000_000) }), id).payload)).toBe(1_000_000)
    expect(captureRejection({ payload: build(1_000_001) }).message).toContain('at most 1000000 bytes')
  })

  test('is rejected if it has a cycle', () => {
    const cycle: Record<string, unknown> = {}
    cycle['self'] = cycle

    expect(captureRejection({ payload: cycle }).field).toBe('payload')
  })
})

describe('outbox.write', () => {
  test.each<[string, unknown, string]>([
    [
      'a single event outside an array',
      { eventType: 'OrderCreated', payload: {} },
      'events must be an array, not a value of type object',
    ],
    ['undefined', undefined, 'events must be an array, not undefined'],
    [
      'an event with a misspelled field',
      [{ eventType: 'OrderCreated', payload: {}, ordering_key: 'order-1' }],
      'events[0] has an unknown field ordering_key; allowed: eventType, payload, eventVersion, aggregateType, aggregateId, orderingKey, destination, headers, idempotencyKey, availableAt',
    ],
    [
      'an array that contains null',
      [{ eventType: 'OrderCreated', payload: {} }, null],
      'events[1] must be an object, not null',
    ],
  ])('throws InvalidEvent if it is passed %s', async (_what, events, message) => {
    const outbox = createOutbox()
    const written = outbox.write({} as DataApiTransaction, events as NewEvent[])

    await expect(written).rejects.toMatchObject({ code: 'InvalidEvent', message })
  })

  test.each(['id', 'eventId', 'event_id'])('recommends idempotencyKey if an event has an %s field', async (field) => {
    const event = { eventType: 'InvoiceSent', payload: {}, [field]: 'invoice-7' }
    const written = createOutbox().write({} as DataApiTransaction, [event])

    await expect(written).rejects.toThrow(/generates the event IDs and returns them.* set idempotencyKey.* a header/)
  })

  test.each(['source', 'Source'])('recommends sourceByType if an event has a %s field', async (field) => {
    const event = { eventType: 'InvoiceSent', payload: {}, [field]: 'shop.billing' }
    const written = createOutbox().write({} as DataApiTransaction, [event])

    await expect(written).rejects.toThrow(new RegExp(`unknown field ${field}; allowed: .* or sourceByType on`))
  })
})

describe('event field validation', () => {
  test.each<[string, string, object]>([
    ['empty', 'eventType', { eventType: '' }],
    ['256 characters long', 'eventType', { eventType: 'x'.repeat(256) }],
    ['256 bytes long in UTF-8', 'eventType', { eventType: 'ä'.repeat(128) }],
    ['a string with a NUL', 'eventType', { eventType: 'a\0b' }],
    ['undefined', 'eventType', { eventType: undefined }],
    ['a number', 'eventType', { eventType: 7 }],
    ['empty', 'orderingKey', { orderingKey: '' }],
    ['256 characters long', 'orderingKey', { orderingKey: 'x'.repeat(256) }],
    ['an unpaired surrogate', 'orderingKey', { orderingKey: '\udc00' }],
    ['empty', 'destination', { destination: '' }],
    ['empty', 'idempotencyKey', { idempotencyKey: '' }],
    ['256 characters long', 'aggregateType', { aggregateType: 'x'.repeat(256) }],
    ['a number', 'aggregateId', { aggregateId: 42 }],
    ['a fraction', 'eventVersion', { eventVersion: 1.5 }],
    ['too large', 'eventVersion', { eventVersion: 2 ** 31 }],
    ['an array', 'headers', { headers: [] }],
    ['a Promise', 'headers', { headers: Promise.resolve({ tenant: 't1' }) }],
    ['a Map', 'headers', { headers: new Map([['tenant', 't1']]) }],
    ['a Headers object', 'headers', { headers: new Headers({ tenant: 't1' }) }],
    ['too large', 'headers', { headers: { long: 'x'.repeat(8_192) } }],
    ['a number', 'headers.tenant', { headers: { tenant: 7 } }],
    ['an invalid Date', 'availableAt', { availableAt: new Date(NaN) }],
    ['a string', 'availableAt', { availableAt: '2026-01-01' }],
    ['too far in the future', 'availableAt', { availableAt: new Date(8.64e15) }],
    ['an instant in the year 10000', 'availableAt', { availableAt: Temporal.Instant.from('+010000-01-01T00:00Z') }],
    ['a time without a time zone', 'availableAt', { availableAt: Temporal.PlainDateTime.from('2031-03-30T09:00') }],
    ['a date without a time zone', 'availableAt', { availableAt: Temporal.PlainDate.from('2031-03-30') }],
  ])('rejects a value that is %s for %s', (_, field, overrides) => {
    const error = captureRejection(overrides)

    expect(error.field).toBe(field)
    expect(error.message).not.toMatch(/\n/)
  })

  test('accepts a 255-byte eventType and orderingKey with an empty aggregateId', () => {
    const longest = 'ä'.repeat(127) + 'x'

    expect(toEventRow(buildEvent({ eventType: longest, orderingKey: longest, aggregateId: '' }), id)).toMatchObject({
      eventType: longest,
      orderingKey: longest,
      aggregateId: '',
    })
  })

  test('omits an optional field that is undefined or null', () => {
    expect(toEventRow(buildEvent({ orderingKey: undefined, destination: null }), id)).toEqual({
      id,
      eventType: 'OrderCreated',
      payload: '{}',
    })
  })

  test('converts headers to JSON and availableAt to an ISO string', () => {
    expect(toEventRow(buildEvent({ headers: { tenant: 't1' }, availableAt: new Date(0) }), id)).toMatchObject({
      headers: '{"tenant":"t1"}',
      availableAt: '1970-01-01T00:00:00.000Z',
    })
  })

  test.each([
    ['2031-03-30T08:00:00.000007Z', '2031-03-30T08:00:00.000007Z'],
    ['2031-03-30T08:00:00.999999999Z', '2031-03-30T08:00:00.999999Z'],
    ['1969-12-31T23:59:59.999999999Z', '1969-12-31T23:59:59.999999Z'],
  ])('converts the instant %s to %s', (text, expected) => {
    const row = toEventRow(buildEvent({ availableAt: Temporal.Instant.from(text) }), id)

    expect(row.availableAt).toBe(expected)
  })
})
