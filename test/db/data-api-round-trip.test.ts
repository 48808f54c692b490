// Writes generated values through a service's Data API client and reads them back. To vary them, set OUTBOX_SEED.
import * as fc from 'fast-check'
import { describe, expect, onTestFinished, test } from 'vitest'
import { startServiceClient } from '../support/database/service-client.js'

const { isMysql, database, query } = await startServiceClient()
const seed = Number(process.env['OUTBOX_SEED'] ?? 1)
const RUN_COUNT = 20

interface ValueKind<Value> {
  readonly name: string
  readonly columnType: string
  readonly values: fc.Arbitrary<Value>
  /** These values run with every seed. */
  readonly edgeCases: readonly Value[]
  readonly placeholder?: string
  /** The expression that reads the column, which is named `v`. */
  readonly selection?: string
  parse?(text: string): unknown
  /** Any other rejection fails the test, so that rejecting everything can't pass. */
  isRejected?(value: Value): boolean
}

const defineKind = <Value>(kind: ValueKind<Value>): ValueKind<unknown> => kind

function isUnsupportedNumber(value: number): boolean {
  const [digits = '', exponent] = value.toExponential().split('e')
  const decimalPlaces = (digits.split('.')[1]?.length ?? 0) - Number(exponent)
  return !Number.isFinite(value) || Math.abs(value) >= 2 ** 53 || (isMysql && decimalPlaces > 30)
}

const prices = fc.integer().map((cents) => cents / 100)
const ratios = fc.tuple(fc.integer(), fc.integer()).map(([dividend, divisor]) => dividend / divisor)
// SQL has no negative zero.
const numbers = fc.oneof(prices, ratios, fc.double()).filter((value) => !Object.is(value, -0))
const numberEdgeCases = [0.1 + 0.2, -1.25e-7, 1e-30, -1e-30, 1e-31, 1e-90, Number.MIN_VALUE, 2 ** 52 - 0.5, 2 ** 53]

const strings = fc.oneof(fc.string(), fc.string({ unit: 'grapheme' }))
// MySQL's JSON parser can change the last digit of a longer number, as the writer reference says.
const shortNumbers = fc.oneof(
  fc.maxSafeInteger(),
  prices,
  ratios.map((ratio) => Number(ratio.toFixed(5))),
)
const jsonNumbers = (isMysql ? shortNumbers : numbers).filter(
  (value) => Number.isFinite(value) && !Object.is(value, -0),
)
const jsonScalars = fc.oneof(strings, jsonNumbers, fc.boolean(), fc.constant(null))
const flatObjects = fc.dictionary(strings, jsonScalars, { maxKeys: 3 })
const jsonValues = fc.oneof(jsonScalars, fc.array(jsonScalars), flatObjects)
const jsonType = isMysql ? 'json' : 'jsonb'

const kinds = [
  defineKind({ name: 'string', columnType: 'text', values: strings, edgeCases: ['', "\\' :value"] }),
  defineKind({ name: 'boolean', columnType: 'boolean', values: fc.option(fc.boolean()), edgeCases: [null] }),
  defineKind({
    name: 'bigint',
    columnType: 'bigint',
    values: fc.bigInt(-(2n ** 64n), 2n ** 64n),
    edgeCases: [-(2n ** 63n), 2n ** 63n - 1n, 2n ** 63n],
    isRejected: (value) => value < -(2n ** 63n) || value >= 2n ** 63n,
  }),
  ...[isMysql ? 'decimal(65,30)' : 'numeric', 'double precision'].map((columnType) =>
    defineKind({
      name: 'number',
      columnType,
      values: numbers,
      edgeCases: numberEdgeCases,
      parse: Number,
      isRejected: isUnsupportedNumber,
    }),
  ),
  defineKind<Uint8Array>({
    name: 'Uint8Array',
    columnType: isMysql ? 'blob' : 'bytea',
    values: fc.uint8Array().map((bytes) => Buffer.from(bytes)),
    edgeCases: [Buffer.of(), Buffer.of(1, 0, 255, 2).subarray(1, 3)],
    ...(isMysql && { selection: 'HEX(v)', parse: (hex) => Buffer.from(hex, 'hex') }),
  }),
  defineKind({
    name: 'Date',
    columnType: isMysql ? 'datetime(3)' : 'timestamptz',
    values: fc.oneof(fc.date(), fc.date({ min: new Date('1800-01-01'), max: new Date('2200-01-01') })),
    // The first two are both 01:30 in New York.
    edgeCases: [
      '2026-11-01T05:30Z',
      '2026-11-01T06:30Z',
      '0001-01-02',
      '0000-01-01',
      '-000001-01-01',
      '+010000-01-01',
    ].map((text) => new Date(text)),
    placeholder: isMysql ? ':value' : 'CAST(:value AS timestamptz)',
    parse: (text) => new Date(text.replace(' ', 'T') + 'Z'),
    isRejected: (date) => isMysql || !(date.getUTCFullYear() >= 1 && date.getUTCFullYear() <= 9999),
  }),
  defineKind({
    name: 'object',
    columnType: jsonType,
    values: fc.dictionary(strings, jsonValues),
    edgeCases: [{}, { stringValue: 'a' }],
    parse: JSON.parse,
  }),
  defineKind({
    name: 'array',
    columnType: jsonType,
    values: fc.array(jsonValues),
    edgeCases: [[]],
    parse: JSON.parse,
    isRejected: () => isMysql,
  }),
]
if (!isMysql) {
  kinds.push(
    defineKind({
      name: 'array',
      columnType: 'text[]',
      values: fc.array(fc.option(strings)),
      edgeCases: [[], ['a,b', 'NULL', null, '', ' "\\{}']],
      placeholder: 'ARRAY(SELECT jsonb_array_elements_text(:value))',
      selection: 'to_json(v)',
      parse: JSON.parse,
    }),
  )
}

describe.each(isMysql ? ['+00:00', '-05:00'] : ['UTC', 'America/New_York'])('in the %s time zone', (zone) => {
  test.each(kinds)('every $name is stored exactly in a $columnType column, or rejected', async (kind) => {
    const { columnType, placeholder = ':value', selection = 'v' } = kind
    await query(`CREATE TABLE samples (v ${columnType})`)
    onTestFinished(async () => {
      await query('DROP TABLE samples')
    })

    const writeAndRead = async (parameters: { value: unknown }): Promise<unknown> => {
      const tx = await database.begin()
      try {
        await tx.execute(isMysql ? `SET time_zone = '${zone}'` : `SET LOCAL TIME ZONE '${zone}'`)
        await tx.execute(`INSERT INTO samples VALUES (${placeholder})`, parameters)
        const { rows } = await tx.execute(`SELECT ${selection} AS v FROM samples`)
        const stored = rows[0]?.['v']
        return kind.parse === undefined ? stored : kind.parse(String(stored))
      } finally {
        await tx.rollback()
      }
    }

    const property = fc.property(kind.values, async (value) => {
      if (kind.isRejected?.(value) === true) {
        await expect(writeAndRead({ value })).rejects.toMatchObject({ kind: 'permanent' })
      } else {
        expect(await writeAndRead({ value })).toEqual(value)
      }
    })
    const examples = kind.edgeCases.map((value): [unknown] => [value])
    await fc.assert(property, { seed, examples, numRuns: examples.length + RUN_COUNT, endOnFailure: true })
  })
})
