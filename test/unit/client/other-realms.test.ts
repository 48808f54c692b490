// Jest runs tests in their own realm, so `instanceof` fails for values from Node.js, such as a cloned `Date`.
import { runInNewContext } from 'node:vm'
import type { FieldPacket } from 'mysql2'
import { describe, expect, it } from 'vitest'
import { formatErrorWithoutValues } from '../../../src/client/inbox/failure-text.js'
import { fromAmqp, fromKafka, fromVerifiedWebhook } from '../../../src/client/inbox/messages.js'
import { waitLimitedByDatabase } from '../../../src/client/inbox/record-wait.js'
import { explainMissingTable } from '../../../src/client/inbox/session.js'
import { toEventRow } from '../../../src/client/writer/validate-event.js'
import { show } from '../../../src/config/problem.js'
import { decodeResult } from '../../../src/db/mysql2/codec.js'

const id = '0197f3a2-5b1c-7d3e-8f00-0123456789ab'

const evaluate = (code: string): never => runInNewContext(code) as never
const toBytes = (text: string): Uint8Array => evaluate(`new Uint8Array([${Buffer.from(text).join()}])`)

describe('a Date from another realm', () => {
  const toRow = (code: string) => toEventRow({ eventType: 'Due', payload: {}, availableAt: evaluate(code) }, id)

  it('is accepted as availableAt', () => {
    expect(toRow('new Date("2030-01-02T03:04:05Z")').availableAt).toBe('2030-01-02T03:04:05.000Z')
  })

  it('is rejected if it is invalid', () => {
    expect(() => toRow('new Date(NaN)')).toThrow(/^availableAt must be .*, not an invalid Date/)
  })
})

describe('bytes from another realm', () => {
  const body = toBytes('{"parcel":7}')
  const headers = { eventId: toBytes(id), eventType: toBytes('Shipped') }

  it.each([
    ['a Kafka record', () => fromKafka({ value: body, headers })],
    ['a RabbitMQ message', () => fromAmqp({ content: body, properties: { headers } })],
    ['a webhook request', () => fromVerifiedWebhook(body, { 'webhook-id': id, 'outbox-event-type': 'Shipped' })],
  ])('are decoded in %s', (_, read) => {
    expect(read()).toEqual({ id, type: 'Shipped', data: { parcel: 7 } })
  })

  it('are decoded in a result from mysql2', () => {
    const { rows } = decodeResult([{ name: toBytes('stock') }], [{ name: 'name' } as FieldPacket])

    expect(rows).toEqual([{ name: 'stock' }])
  })
})

describe('an error from another realm', () => {
  it('is logged with its name, code and cause, but not its message', () => {
    const error: Error = evaluate(
      `new TypeError('secret', { cause: Object.assign(new Error('secret'), { code: 'EPIPE' }) })`,
    )

    const text = formatErrorWithoutValues(error)

    expect(text).toMatch(/^TypeError, caused by Error EPIPE /)
    expect(text).not.toContain('secret')
  })

  it('is recognized as a lock timeout', async () => {
    const error: Error = evaluate(`Object.assign(new Error('canceled'), { code: '55P03' })`)

    await expect(waitLimitedByDatabase()(() => Promise.reject(error))).rejects.toMatchObject({ code: 'RecordLocked' })
  })

  it('is recognized as a missing inbox', () => {
    const error: Error = evaluate(`new Error('relation "outbox.inbox_events" does not exist')`)
    const explain = explainMissingTable({ schema: 'outbox', consumer: 'stock' }, 'INSERT')

    expect(() => explain(error)).toThrow('outbox migrate --inbox')
  })
})

it('a configuration error shows the fields of a plain object from another realm', () => {
  expect(show(evaluate('({ minutes: 5 })'))).toBe('{"minutes":"***"}')
})
