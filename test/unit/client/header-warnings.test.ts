import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { createOutbox } from '../../../src/client/drivers/sql.js'
import { processWide } from '../../../src/core/model/process-wide.js'
import { recordTransaction } from '../../../src/local/testing.js'

type Headers = Record<string, string>

const CREDENTIAL = 'CredentialHeaderWarning'
const COLLISION = 'HeaderCollisionWarning'

let warnings: { message: unknown; type: unknown }[]
beforeEach(() => {
  warnings = []
  processWide('header-warnings', () => new Set()).clear()
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation((message, type) => warnings.push({ message, type }))
  onTestFinished(() => spy.mockRestore())
})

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
  it.each([
    [CREDENTIAL, '"Authorization"', { Authorization: 'secret' }],
    [CREDENTIAL, '"cookie"', { cookie: 'secret' }],
    [CREDENTIAL, '"X-Api-Key"', { 'X-Api-Key': 'secret' }],
    [COLLISION, '"tenant-id" and "tenantId"', { 'tenant-id': 'secret 1', tenantId: 'secret 2' }],
    [
      COLLISION,
      '"x-customer-preferences-b"',
      { 'x-customer-preferences-a': 'secret', 'x-customer-preferences-b': '2' },
    ],
    [CREDENTIAL, '"cookie???"', { 'cookie"\n\u2028': 'secret' }],
    [CREDENTIAL, `"cookie${'-'.repeat(58)}"`, { [`cookie${'-'.repeat(100)}`]: 'secret' }],
  ])('cause a %s for %s without its value, and are stored unchanged', async (type, name, headers) => {
    expect(await writeHeaders(headers)).toEqual(headers)

    expect(warnings).toEqual([{ type, message: expect.stringContaining(` ${name} `) as string }])
    expect(warnings[0]?.message).not.toContain('secret')
  })
})

it('emits each header warning once, even for different names and outboxes', async () => {
  await write({ cookie: '1', 'a-b': '1', ab: '2' })
  await write({ authorization: '1', 'c-d': '1', cd: '2' })

  expect(warnings.map(({ type }) => type)).toEqual([CREDENTIAL, COLLISION])
})

it.each<[string, Headers, Headers]>([
  ['a name that only contains a credential name', { cookieConsent: 'yes', authorizationId: '7' }, {}],
  ['two spellings with the same value', { tenantId: 'a', 'tenant-id': 'a' }, {}],
  ["an event's header that overrides a default", { tenantId: 'a' }, { 'tenant-id': 'b' }],
])("doesn't warn about %s", async (_, headers, defaults) => {
  await write(headers, defaults)

  expect(warnings).toEqual([])
})
