import { RDSDataClient } from '@aws-sdk/client-rds-data'
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { createDataApiDatabase } from '../../../src/db/data-api/database.js'

/** Creates an SDK client that echoes the parameter as a column, without passing integers through a JSON parser. */
function createEchoClient(): RDSDataClient {
  const handle = (request: { body: Uint8Array | string }) => {
    const sent = typeof request.body === 'string' ? request.body : new TextDecoder().decode(request.body)
    const digits = /"longValue":(-?\d+)/.exec(sent)?.[1]
    const field =
      digits === undefined
        ? (JSON.parse(sent) as { parameters: { value: object }[] }).parameters[0]!.value
        : { stringValue: digits }
    const body = JSON.stringify({
      columnMetadata: [{ name: 'it', label: 'it', typeName: digits === undefined ? 'text' : 'int8' }],
      records: [[field]],
    })
    return Promise.resolve({
      response: {
        statusCode: 200,
        headers: { 'content-type': 'application/json' },
        body: new TextEncoder().encode(body),
      },
    })
  }
  return new RDSDataClient({
    region: 'us-east-1',
    credentials: { accessKeyId: 'test', secretAccessKey: 'test' },
    maxAttempts: 1,
    requestHandler: { handle } as never,
  })
}

const database = createDataApiDatabase({
  client: createEchoClient(),
  resourceArn: 'arn:cluster',
  secretArn: 'arn:secret',
  database: 'orders',
})
const roundTrip = async (it: string | bigint | number | boolean | null) =>
  (await database.execute({ sql: 'SELECT :it', parameters: { it }, repeatable: true })).rows[0]?.['it']

describe('Data API values', () => {
  test('every 64-bit integer survives a round trip', async () => {
    await fc.assert(
      fc.property(fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }), async (value) => {
        expect(await roundTrip(value)).toBe(value)
      }),
      { examples: [[2n ** 63n - 1n], [-(2n ** 63n)], [2n ** 53n + 1n], [1_234_567_890_123_456_789n]] },
    )
  })

  test('every safe integer that is given as a number survives a round trip', async () => {
    await fc.assert(
      fc.property(fc.maxSafeInteger(), async (value) => {
        expect(await roundTrip(value)).toBe(BigInt(value))
      }),
    )
  })

  test('every text, boolean and null survives a round trip', async () => {
    const values = fc.oneof(
      fc.string({ unit: 'binary' }),
      fc.string({ unit: 'grapheme' }),
      fc.boolean(),
      fc.constant(null),
    )

    // A string that resembles a serialized parameter could only confuse the echo client, not the codec.
    await fc.assert(
      fc.property(values, async (value) => {
        expect(await roundTrip(value)).toBe(value)
      }),
    )
  })
})
