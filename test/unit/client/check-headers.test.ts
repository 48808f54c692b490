import { describe, expect, it } from 'vitest'
import { createOutbox } from '../../../src/client/drivers/sql.js'
import { recordTransaction } from '../../../src/local/testing.js'

type Headers = Record<string, string>

/** Returns the headers that are stored. */
async function write(headers: Headers, defaults: Headers = {}) {
  const outbox = createOutbox({ defaultHeaders: () => defaults })
  const { events } = await recordTransaction({}, (tx) =>
    outbox.write(tx as never, [{ eventType: 'Paid', payload: {}, headers }]),
  )
  return events[0]?.headers
}

describe.each([
  ["an event's headers", (headers: Headers) => write(headers)],
  ['defaultHeaders', (headers: Headers) => write({}, headers)],
])('%s', (_, writeHeaders) => {
  it.each<[string, Headers]>([
    ['"Authorization" header would publish a credential', { Authorization: 'secret' }],
    ['"cookie" header would publish a credential', { cookie: 'secret' }],
    ['"X-Api-Key" header would publish a credential', { 'X-Api-Key': 'secret' }],
    ['"tenant-id" and "tenantId" would arrive under the same name', { 'tenant-id': 'secret 1', tenantId: 'secret 2' }],
    ['"x-customer-preferences-b" would', { 'x-customer-preferences-a': 'secret', 'x-customer-preferences-b': '2' }],
    ['"cookie???"', { 'cookie"\n\u2028': 'secret' }],
    [`"cookie${'-'.repeat(58)}"`, { [`cookie${'-'.repeat(100)}`]: 'secret' }],
  ])('are rejected with %s but without the value', async (problem, headers) => {
    const written = writeHeaders(headers)

    await expect(written).rejects.toMatchObject({ code: 'InvalidEvent', field: 'headers' })
    await expect(written).rejects.toThrow(problem)
    await expect(written).rejects.not.toThrow('secret')
  })
})

it("rejects a default header and an event's header that are truncated to the same name", async () => {
  await expect(write({ requestCorrelationId: 'a' }, { requestCorrelationIdentifier: 'b' })).rejects.toThrow('same name')
})

it.each<[string, Headers, Headers]>([
  ['a name that only contains a credential name', { cookieConsent: 'yes', authorizationId: '7' }, {}],
  ['two spellings with the same value', { tenantId: 'a', 'tenant-id': 'a' }, {}],
  ["an event's header that overrides a default", { tenantId: 'a' }, { 'tenant-id': 'b' }],
])('accepts %s', async (_, headers, defaults) => {
  expect(await write(headers, defaults)).toEqual(headers)
})
