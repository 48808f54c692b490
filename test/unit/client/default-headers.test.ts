import { AsyncLocalStorage } from 'node:async_hooks'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { describe, expect, it, vi } from 'vitest'
import { createOutbox, type NewEvent, type Outbox } from '../../../src/client/drivers/sql.js'
import { recordTransaction } from '../../../src/local/testing.js'
import { driverEntryPoints } from '../../support/library/entry-points.js'

const event = { eventType: 'OrderCreated', payload: {} }

async function record(outbox: Outbox<never>, events: readonly NewEvent[] = [event]) {
  return (await recordTransaction({}, (tx) => outbox.write(tx as never, events))).events
}

describe('defaultHeaders', () => {
  it.each(driverEntryPoints)('is called once per write and applies to every event with /%s', async (_, library) => {
    const defaultHeaders = vi.fn(() => ({ tenant: 'acme' }))

    const events = await record(library.createOutbox({ defaultHeaders }), [
      event,
      { ...event, headers: { user: 'ana' } },
    ])

    expect(events.map(({ headers }) => headers)).toEqual([{ tenant: 'acme' }, { tenant: 'acme', user: 'ana' }])
    expect(defaultHeaders).toHaveBeenCalledOnce()
  })

  it('keeps concurrent requests apart', async () => {
    const tenant = new AsyncLocalStorage<string>()
    const outbox = createOutbox({ defaultHeaders: () => ({ tenant: tenant.getStore() }) })

    const requests = ['a', 'b'].map((name) => tenant.run(name, () => nextTurn().then(() => record(outbox))))

    expect((await Promise.all(requests)).flat()).toMatchObject([
      { headers: { tenant: 'a' } },
      { headers: { tenant: 'b' } },
    ])
  })

  it.each(['tenantId', 'Tenant-Id', 'TENANT_ID'])("doesn't add tenantId to an event that has %s", async (name) => {
    const outbox = createOutbox({ defaultHeaders: () => ({ tenantId: 'default', user: 'ana' }) })

    const [written] = await record(outbox, [{ ...event, headers: { [name]: 'own' } }])

    expect(written?.headers).toEqual({ [name]: 'own', user: 'ana' })
  })

  it.each([undefined, { tenant: undefined, user: null }])('adds nothing if it returns %o', async (headers) => {
    const [written] = await record(createOutbox({ defaultHeaders: () => headers }))

    expect(written).not.toHaveProperty('headers')
  })

  it.each<[string, () => unknown, string]>([
    [
      'throws',
      () => {
        throw new Error('no tenant')
      },
      'no tenant',
    ],
    ['returns a promise', () => Promise.reject(new Error('no tenant')), 'not a value of type Promise'],
    ['returns a Map', () => new Map([['tenant', 'acme']]), 'not a value of type Map'],
    ['returns a string', () => 'acme', 'not a value of type String'],
    ['returns a numeric header', () => ({ tenant: 7 }), 'header "tenant" must be a string'],
    ['exceeds the combined size limit', () => ({ tenant: 'x'.repeat(5_000) }), 'at most 8192 bytes'],
  ])('fails the write if it %s', async (_, defaultHeaders, message) => {
    const outbox = createOutbox({ defaultHeaders } as never)

    await expect(record(outbox, [{ ...event, headers: { note: 'x'.repeat(5_000) } }])).rejects.toThrow(message)
  })
})
