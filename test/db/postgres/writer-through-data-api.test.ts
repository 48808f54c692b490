import * as fc from 'fast-check'
import { beforeAll, describe, expect, test } from 'vitest'
import { InvalidEventError } from '../../../src/core/model/errors.js'
import { createOutbox, type NewEvent } from '../../../src/client/drivers/data-api.js'
import { startServiceDatabase, type ServiceDatabase } from '../../support/database/service-database.js'

let service: ServiceDatabase
const outbox = createOutbox()

beforeAll(async () => {
  service = await startServiceDatabase()
})

const write = (event: NewEvent): Promise<readonly string[]> =>
  service.database.transaction((tx) => outbox.write(tx, [event]))
const readRow = async (id: string | undefined): Promise<Record<string, unknown> | undefined> =>
  (await service.server.db.query('SELECT *, available_at::text AS available FROM outbox.events WHERE id = $1', [id]))[0]

describe("the writer's fields", () => {
  test('every given field is stored in its column', async () => {
    const [id] = await write({
      eventType: 'OrderCreated',
      payload: '{"orderId": 12345678901234567890, "a":1, "a":2}',
      eventVersion: 3,
      aggregateType: 'order',
      aggregateId: '42',
      orderingKey: 'order-42',
      destination: 'queue',
      headers: { tenant: 't1' },
      idempotencyKey: 'k1',
      availableAt: new Date('2030-01-02T03:04:05.678Z'),
    })
    expect(await readRow(id)).toMatchObject({
      id,
      event_type: 'OrderCreated',
      payload: '{"orderId": 12345678901234567890, "a":1, "a":2}',
      event_version: 3,
      aggregate_type: 'order',
      aggregate_id: '42',
      ordering_key: 'order-42',
      destination: 'queue',
      headers: '{"tenant":"t1"}',
      idempotency_key: 'k1',
      available: '2030-01-02 03:04:05.678+00',
    })
  })

  test('omitted fields take their defaults', async () => {
    const [id] = await write({ eventType: 'OrderCreated', payload: null })
    expect(await readRow(id)).toMatchObject({
      payload: 'null',
      event_version: 1,
      ordering_key: null,
      headers: null,
      available_at: null,
    })
  })

  test('a JSON payload of almost a million bytes is stored unchanged', async () => {
    const payload = JSON.stringify({ text: '\u{1f4e6}ä'.repeat(166_000) })
    const [id] = await write({ eventType: 'Large', payload })
    expect((await readRow(id))?.['payload']).toBe(payload)
  })

  test('a binary payload of a million bytes is stored as base64', async () => {
    const payload = Buffer.alloc(1_000_000, 0xff)
    const [id] = await write({ eventType: 'Large', payload })
    expect((await readRow(id))?.['payload']).toBe(JSON.stringify({ base64: payload.toString('base64') }))
  })

  test('any JSON value is stored as JSON.stringify encodes it', async () => {
    const values = fc.jsonValue({ stringUnit: 'binary' }).filter((value) => typeof value !== 'string')
    await fc.assert(
      fc.property(values, async (payload) => {
        const [id] = await write({ eventType: 'Any', payload })
        expect((await readRow(id))?.['payload']).toBe(JSON.stringify(payload))
      }),
      { numRuns: 30, examples: [[{ nul: '\0', half: '\ud800', high: '\uffff' }]] },
    )
  })
})

describe("the writer's validation", () => {
  const texts = fc.oneof(
    fc.string({ unit: 'binary', maxLength: 12 }),
    fc.constantFrom('', 'x'.repeat(255), 'x'.repeat(256), 'ä'.repeat(127), 'ä'.repeat(128), 'a\0b'),
  )
  const events = fc.record({
    eventType: texts,
    payload: fc.constantFrom(
      '{}',
      '[]',
      'null',
      '1e400',
      ' "x"',
      '"x"',
      '{',
      '',
      '{"a":1}x',
      '\ufeff{}',
      '{"a":"\\u0000\\ud800"}',
      '01',
      '[1,]',
      '\u00a0{}',
    ),
    orderingKey: fc.option(texts, { nil: undefined }),
    aggregateId: fc.option(texts, { nil: undefined }),
  })

  test('rejects exactly the events that the table would reject', async () => {
    await fc.assert(
      fc.property(events, async (event) => {
        const byWriter = await write(event).then(
          () => 'taken',
          (error: unknown) => (error instanceof InvalidEventError ? 'refused' : `failed: ${String(error)}`),
        )
        const byTable = await service.server.db
          .query(
            'INSERT INTO outbox.events (event_type, payload, ordering_key, aggregate_id) VALUES ($1, $2, $3, $4)',
            [event.eventType, event.payload, event.orderingKey, event.aggregateId],
          )
          .then(
            () => 'taken',
            () => 'refused',
          )

        expect({ event, verdict: byWriter }).toEqual({ event, verdict: byTable })
      }),
      { numRuns: 100 },
    )
  })
})

describe("the writer's size limits", () => {
  test('an oversized event fails its whole batch before any statement is sent', async () => {
    const events = [
      { eventType: 'Good', payload: {} },
      { eventType: 'Large', payload: ['x'.repeat(1_000_000)] },
    ]
    service.server.requests.length = 0

    await expect(service.database.transaction((tx) => outbox.write(tx, events))).rejects.toMatchObject({
      code: 'InvalidEvent',
      field: 'payload',
      message: expect.stringMatching(/^payload must be at most 1000000 bytes: store the data elsewhere/) as string,
    })
    expect(service.server.requests.filter(({ operation }) => operation === 'Execute')).toEqual([])
  })

  test('a batch is rejected if it exceeds the request limit of 4 MiB', async () => {
    const large = { eventType: 'Large', payload: { text: 'x'.repeat(900_000) } }
    await expect(
      service.database.transaction((tx) => outbox.write(tx, [large, large, large, large, large])),
    ).rejects.toThrow('limit of 4 MiB through the RDS Data API')
    expect((await service.database.transaction((tx) => outbox.write(tx, [large, large, large, large]))).length).toBe(4)
  })
})
