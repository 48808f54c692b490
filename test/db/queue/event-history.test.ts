import { randomUUID } from 'node:crypto'
import { beforeEach, describe, expect, test } from 'vitest'
import { readEventDetails } from '../../../src/store/list/event-history.js'
import { listEvents } from '../../../src/store/list/events.js'
import { searchAuditLog, type AuditSearch } from '../../../src/store/actions/audit-log.js'
import type { EventSearch } from '../../../src/store/shared/engine-port.js'
import { openPayload } from '../../../src/store/list/read-payload.js'
import { cleanUpOnce, retryAfter, delivered, failed, startQueueRig, unsent } from '../../support/database/queue-rig.js'

// Tests looking up events and past operator actions.

const rig = await startQueueRig('people')
const { write, claim, settle, act, query, executor, dialect } = rig

beforeEach(() =>
  rig.clear(
    ['a', 'b'],
    [
      { eventType: 'Both', to: ['a', 'b'] },
      { eventType: '*', to: 'a' },
    ],
  ),
)

const list = async (search: Partial<EventSearch>) =>
  (await listEvents(executor, 'outbox', { limit: 100, ...search })).map(({ id, destination, status }) => ({
    id,
    destination,
    status,
  }))
const readDetails = async (id: string | undefined) => (await readEventDetails(executor, 'outbox', id!))!

describe('readEventDetails', () => {
  test("still reports an event's earlier failure after the event is redriven, rerouted and delivered", async () => {
    const [id] = await write('E')
    await settle('a', await claim('a'), retryAfter(0))
    await settle('a', await claim('a'), failed)
    await act('redrive', {})

    expect(await readDetails(id)).toMatchObject({
      destinations: [{ destination: 'a', status: 'pending', attempts: 0, lastErrorCode: null }],
      history: [
        { what: 'failed', destination: 'a', attempts: 2, errorCode: 'X', error: 'x' },
        { what: 'redrive', destination: 'a', actor: 'test', reason: 'test' },
      ],
    })
    expect(await cleanUpOnce(rig.store, 0, 10)).toBe(0)

    await act('reroute', { to: 'b' })
    expect(await list({})).toEqual([{ id, destination: 'b', status: 'pending' }])

    await settle('b', await claim('b'), delivered)
    const { destinations, history } = await readDetails(id)

    expect(destinations).toMatchObject([{ destination: 'b', status: 'delivered' }])
    expect(history.map(({ what }) => what)).toEqual(['failed', 'redrive', 'reroute', 'rerouted', 'delivered'])
    expect(await list({ destination: 'a' })).toEqual([])
    expect(await query('SELECT destination, status FROM outbox.status')).toEqual([
      { destination: 'b', status: 'delivered' },
    ])
  })

  test('includes the earlier error in the history of a delivered event', async () => {
    const [id] = await write('E')
    await settle('a', await claim('a'), retryAfter(0))
    await settle('a', await claim('a'), delivered)

    expect(await readDetails(id)).toMatchObject({
      destinations: [{ status: 'delivered', lastErrorCode: null }],
      history: [{ what: 'delivered', attempts: 2, errorCode: 'X', error: 'x' }],
    })
  })

  test('counts the later events that an event blocks at each destination', async () => {
    const ids = await write('Both', 'k', 4)
    const [first, ...others] = await claim('a')
    await settle('a', [first!], failed)
    await settle('a', others, unsent)
    await settle('b', await claim('b'), delivered)

    expect((await readDetails(ids[0])).destinations).toMatchObject([
      { destination: 'a', behind: 3 },
      { destination: 'b', behind: 0 },
    ])
    expect((await readDetails(ids[2])).destinations[0]).toMatchObject({ behind: 1 })
  })

  test('reports the time and reason of the last rejection for an event awaiting a retry', async () => {
    const [id] = await write('E')
    expect((await readDetails(id)).destinations).toMatchObject([{ triedAtMs: null, lastErrorCode: null }])

    await settle('a', await claim('a'), retryAfter(60_000))
    const [delivery] = (await readDetails(id)).destinations
    expect(delivery).toMatchObject({ attempts: 1, lastErrorCode: 'X', lastError: 'x' })
    expect(Math.abs(Date.now() - delivery!.triedAtMs!)).toBeLessThan(60_000)
  })
})

describe('a list of events', () => {
  test('is in write order, even within one INSERT', async () => {
    const rows = Array.from({ length: 50 }, (_, n) => `('E', '{"n": ${n}}')`)
    await query(`INSERT INTO outbox.events (event_type, payload) VALUES ${rows.join(', ')}`)
    const written = (await query<{ id: string }>('SELECT event_id AS id FROM outbox.queue ORDER BY seq')).map(
      ({ id }) => id,
    )
    const listIds = async (search: Partial<EventSearch>) => (await list(search)).map(({ id }) => id)

    expect(await listIds({ order: 'oldest' })).toEqual(written)
    expect(await listIds({ order: 'oldest', limit: 5 })).toEqual(written.slice(0, 5))
    expect(await listIds({ limit: 5, status: 'pending' })).toEqual(written.toReversed().slice(0, 5))
    expect(await listIds({ limit: 5, eventType: 'E' })).toEqual(written.toReversed().slice(0, 5))
  })

  test('is in delivery order for an ordering key, regardless of when the transactions began', async () => {
    const ids = await write('E', 'k', 4)
    await query(`UPDATE outbox.events SET created_at = created_at + ${dialect.ms(1000)} WHERE id = $1`, [ids[0]])
    await settle('a', (await claim('a', { maxRows: 2 })).slice(0, 2), delivered)
    const events = await list({ orderingKey: 'k', order: 'oldest' })

    expect(events.map(({ id }) => id)).toEqual(ids)
    expect(events.map(({ status }) => status)).toEqual(['delivered', 'delivered', 'pending', 'pending'])
    expect((await list({ orderingKey: 'k' })).map(({ id }) => id)).toEqual(ids.toReversed())
  })
})

test('reading a payload is recorded in the audit log once per request ID', async () => {
  const [id = ''] = await write('E')
  const readRequest = { id, actor: 'ann', request: randomUUID() }

  expect(await openPayload(executor, 'outbox', readRequest)).toBe('{}')
  expect(await openPayload(executor, 'outbox', readRequest)).toBe('{}')
  expect((await readDetails(id)).history).toMatchObject([{ what: 'read', actor: 'ann' }])
  expect(await openPayload(executor, 'outbox', { ...readRequest, id: randomUUID(), request: randomUUID() })).toBeNull()
  expect(await searchAuditLog(executor, 'outbox', { limit: 10 })).toHaveLength(1)
})

test('the audit log can be searched by actor, action, reason or filter and lists the newest entry first', async () => {
  await write('E', null, 3)
  await act('acknowledge', { eventType: 'E' }, { actor: 'Ann', reason: 'known Änderung', maxRows: 2 })
  await act('discard', { destination: 'a' }, { actor: 'Ben', reason: 'Sent by hand' })
  const searchActions = (search: Partial<AuditSearch>) => searchAuditLog(executor, 'outbox', { limit: 10, ...search })
  const [newest, oldest] = await searchActions({})

  expect(newest).toMatchObject({
    actor: 'Ben',
    action: 'discard',
    reason: 'Sent by hand',
    filter: { destination: 'a' },
    events: 3,
  })
  expect(Math.abs(Date.now() - newest!.atMs)).toBeLessThan(60_000)
  for (const search of ['ann', 'ACKNOW', 'known', 'Änderung', 'eventtype']) {
    expect(await searchActions({ search })).toEqual([oldest])
  }
  expect(await searchActions({ search: '%' })).toEqual([])
  expect(await searchActions({ limit: 1 })).toEqual([newest])
})
