// Tests what a replay and the missed-events check do for consumers that have their own queues.
import { randomUUID } from 'node:crypto'
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { readPreview } from '../../../src/console/preview.js'
import { SqlError } from '../../../src/core/model/errors.js'
import type { SqlDatabase } from '../../../src/core/ports/index.js'
import { executeInBatches } from '../../../src/operations/actions/batches.js'
import { executeOrPreview } from '../../../src/operations/actions/execute.js'
import { applyAction } from '../../../src/store/actions/actions.js'
import { searchUnrecorded } from '../../../src/store/actions/action-pages.js'
import { searchAuditLog } from '../../../src/store/actions/audit-log.js'
import { readEventDetails } from '../../../src/store/list/event-history.js'
import { createConsumerStore, writeConsumerDeclaration } from '../../../src/store/monitor/consumer-store.js'
import { configure } from '../../../src/store/routing/configure.js'
import type { ActionFilter } from '../../../src/store/shared/engine-port.js'
import { runOnDatabase } from '../../support/commands/fake-terminal.js'
import { passTime } from '../../support/database/pass-time.js'
import { installEmptyInbox } from '../../support/database/pruning.js'
import { delivered, startQueueRig, type WriteOptions } from '../../support/database/queue-rig.js'

const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS
const AUDIT = { actor: 'test', reason: 'test' }

const rig = await startQueueRig('replay_consumers')
const database = rig.executor as SqlDatabase

const getQueueUrl = (name: string) => `https://sqs.us-east-1.amazonaws.com/111122223333/${name}`
const targets = {
  sales: getQueueUrl('sales'),
  'sales-replay': getQueueUrl('sales'),
  billing: getQueueUrl('billing'),
  undeclared: getQueueUrl('undeclared'),
  // This bus has a declared consumer's name.
  bus: 'arn:aws:events:us-east-1:111122223333:event-bus/shop',
  partner: 'https://partner.example.com',
  'same-host': 'https://partner.example.com',
}
const destinations = Object.keys(targets)
const routes = [
  { eventType: 'Placed', to: ['sales', 'billing'] },
  { eventType: 'Misrouted', to: 'sales' },
  { eventType: 'Sale*', to: 'sales' },
  { eventType: '*', to: 'bus' },
]

const declaredMs = Date.now() - DAY_MS
const toConsumer = (name: string) => ({
  name,
  types: ['Placed', 'Misrouted'].map((eventType) => ({ eventType, sinceMs: declaredMs })),
})
const consumers = ['sales', 'billing', 'bus', 'partner'].map(toConsumer)

beforeEach(async () => {
  await rig.clear(destinations, routes)
  await configure(database, 'outbox', { destinations, routes, targets })
  await installEmptyInbox(rig.engine, rig)
  await writeConsumerDeclaration(database, 'outbox', { installation: null, afterSeconds: 60, consumers, removed: [] })
  await record('sales', ['an earlier event'])
  await record('billing', ['an earlier event'])
})

async function deliverAll(): Promise<void> {
  for (const destination of destinations) {
    for (let events; (events = await rig.claim(destination)).length > 0;) {
      await rig.settle(destination, events, delivered)
    }
  }
}

async function deliver(type: string, count = 1, options: WriteOptions = {}): Promise<string[]> {
  const ids = await rig.write(type, 'order-1', count, options)
  await deliverAll()
  return ids
}

async function record(consumer: string, ids: readonly string[], replayId = ''): Promise<void> {
  const rows = ids.map((id) => `('${consumer}', '${id}', '${replayId}')`)
  await rig.query(`INSERT INTO outbox.inbox_events (consumer, event_id, replay_id) VALUES ${rows.join()}`)
}

async function recordWithoutName(id: string, ageMs: number): Promise<void> {
  const row = {
    event_id: `'${id}'`,
    handled_at: `${rig.dialect.now} - ${rig.dialect.ms(ageMs)}`,
    ...(rig.engine === 'mysql' && { call_id: 'UUID()' }),
  }
  await rig.query(`INSERT INTO outbox.inbox (${Object.keys(row).join()}) VALUES (${Object.values(row).join()})`)
}

/** Stores what `outbox discard --consumer` stores. */
async function skip(consumer: string, ids: readonly string[]): Promise<void> {
  await record(consumer, ids)
  await record(consumer, ids, 'discarded:')
}

/** Returns a destination's queue in order, with the suffix ` again` for marked events. */
async function readQueue(destination: string): Promise<string[]> {
  const sql = 'SELECT event_id AS id, again FROM outbox.queue WHERE destination = $1 ORDER BY seq'
  const rows = await rig.query<{ id: string; again: boolean | number }>(sql, [destination])
  return rows.map(({ id, again }) => (Number(again) === 1 ? `${id} again` : id))
}

async function previewRisk(filter: ActionFilter, executor = database): Promise<string | null> {
  return (await executeOrPreview(executor, 'outbox', { action: 'replay', filter }, null)).risk
}

describe('a replay with --again', () => {
  test.each<[string, ActionFilter, string]>([
    ['its destination', { destination: 'sales' }, 'sales'],
    ['another name for its queue', { destination: 'sales', to: 'sales-replay' }, 'sales-replay'],
    ["its queue from another's", { destination: 'billing', to: 'sales' }, 'sales'],
    ['its destination by key', { destination: 'sales', orderingKey: 'order-1' }, 'sales'],
  ])('marks only the events that a consumer has recorded, in order, for %s', async (_, filter, target) => {
    const [first, waiting, third, last] = await deliver('Placed', 4)
    await record('sales', [first!, third!])
    await record('billing', [waiting!])

    await rig.act('replay', { ...filter, again: true })

    expect(await readQueue(target)).toEqual([`${first} again`, waiting, `${third} again`, last])
  })

  test.each([
    ['batches', undefined],
    ['pages and batches', 2],
  ])("decides by each consumer's own records across %s", async (_, pageRows) => {
    const [first, second, third] = await deliver('Placed', 3)
    const [other] = await deliver('Other')
    await record('sales', [first!, third!])
    await record('billing', [second!])

    const batch = { ...AUDIT, action: 'replay', filter: { again: true, replayId: randomUUID() }, maxRows: 2 } as const
    let events
    do {
      events = await applyAction(database, 'outbox', { ...batch, request: randomUUID() }, pageRows ? { pageRows } : {})
    } while (events > 0)

    expect(await readQueue('sales')).toEqual([`${first} again`, second, `${third} again`])
    expect(await readQueue('billing')).toEqual([first, `${second} again`, third])
    expect(await readQueue('bus')).toEqual([`${other} again`])
  })

  test("audits the operator's filter", async () => {
    await deliver('Placed', 2)
    const filter = { destination: 'sales', again: true, replayId: randomUUID(), untilMs: Date.now() + HOUR_MS }

    await executeInBatches(database, 'outbox', { action: 'replay', filter }, AUDIT, { onBatch: () => undefined })

    const [entry] = await searchAuditLog(database, 'outbox', { limit: 1 })
    expect(entry?.filter).toEqual(filter)
    expect(entry?.events).toBe(2)
  })

  test('marks an event that the consumer recorded before it had a name, but not one from a later unnamed consumer', async () => {
    const [old, waiting] = await deliver('Placed', 2)
    await recordWithoutName(old!, 2 * DAY_MS)
    await recordWithoutName(waiting!, 0)

    await rig.act('replay', { destination: 'sales', again: true })

    expect(await readQueue('sales')).toEqual([`${old} again`, waiting])
  })

  test('marks an event that an operator discarded for the consumer, and says so', async () => {
    const ids = await deliver('Placed')
    await skip('sales', ids)
    const filter = { destination: 'sales', again: true }

    const risk = await previewRisk(filter)
    await rig.act('replay', filter)

    expect(risk).toContain('also run for events that an operator discarded')
    expect(risk).not.toContain('takes effect twice')
    expect(await readQueue('sales')).toEqual([`${ids[0]} again`])
  })

  test.each<[string, string, (ids: string[]) => ActionFilter]>([
    ['IDs are specified', 'sales', (ids) => ({ ids })],
    ["the target is a bus with a consumer's name", 'bus', () => ({})],
    ['the target is not a declared consumer', 'undeclared', () => ({})],
    ["the target only shares a declared webhook's host", 'same-host', () => ({})],
  ])('marks an unrecorded event and warns if %s', async (_, to, getFilter) => {
    const ids = await deliver('Placed')
    const filter = { ...getFilter(ids), destination: 'sales', to, again: true }

    const risk = await previewRisk(filter)
    await rig.act('replay', filter)

    expect(risk).toContain(`waiting for a consumer of "${to}" takes effect twice`)
    expect(await readQueue(to)).toEqual([`${ids[0]} again`])
  })

  test('marks an unrecorded event and warns if the inbox cannot be read', async () => {
    const [id] = await deliver('Placed')
    const denied = new SqlError('permanent', 'permission denied', { errorName: 'DatabaseError', sqlState: '42501' })
    const execute: SqlDatabase['execute'] = (statement, options) =>
      statement.sql.includes('inbox_events') ? Promise.reject(denied) : database.execute(statement, options)
    const executor = { ...database, execute }
    const filter = { destination: 'sales', again: true }

    const risk = await previewRisk(filter, executor)
    await applyAction(executor, 'outbox', { ...AUDIT, action: 'replay', filter, maxRows: 10, request: randomUUID() })

    expect(risk).toContain('takes effect twice')
    expect(await readQueue('sales')).toEqual([`${id} again`])
  })

  test('marks nothing and says why if the consumer has no records', async () => {
    const [id] = await deliver('Placed')
    const filter = { destination: 'sales', to: 'partner', again: true }

    const risk = await previewRisk(filter)
    await rig.act('replay', filter)

    expect(risk).toMatch(/no records for "partner".*select them by ID/)
    expect(await readQueue('partner')).toEqual([id])
  })
})

describe('the preview of a replay', () => {
  beforeEach(async () => {
    await deliver('Placed')
    await deliver('SaleEnded')
    await deliver('Removed', 1, { destination: 'sales' })
  })

  test.each<[ActionFilter, string]>([
    [{}, 'no route sends "Removed" to "sales". '],
    [{ destination: 'sales', to: 'sales-replay' }, 'no route sends "Removed" to "sales-replay". '],
    [{ destination: 'sales', to: 'billing' }, 'no route sends "Removed", "SaleEnded" to "billing". '],
    [{ eventType: 'Placed', to: 'bus' }, 'no route sends "Placed" to "bus". '],
  ])('names the types that have no route to the target of %j', async (filter, risk) => {
    expect(await previewRisk(filter)).toContain(risk)
  })

  test.each<[ActionFilter]>([
    [{ destination: 'billing' }],
    [{ destination: 'sales', eventTypes: ['Placed', 'SaleEnded'] }],
    [{ eventType: 'Placed', to: 'sales-replay' }],
  ])('does not mention routes for %j', async (filter) => {
    expect(await previewRisk(filter)).not.toContain('no route')
  })

  // "Removed" is the third event that was delivered to this destination.
  test.each([
    [2, false],
    [3, true],
  ])('examines only the events within a limit of %i', async (limit, isNamed) => {
    const command = `replay --destination sales --limit ${limit} --reason test --json`

    const { out } = await runOnDatabase(rig.url, command.split(' '))

    const { events, risk } = JSON.parse(out) as { events: number; risk: string }
    expect(events).toBe(limit)
    expect(risk.includes('no route sends "Removed"')).toBe(isNamed)
  })
})

describe('a replay after a cleanup with a retention period of 3 days', () => {
  const WARNING = '--from is earlier than the retention period of 3 days'
  const outbox = (command: string) => runOnDatabase(rig.url, command.split(' '))

  beforeEach(async () => {
    await rig.store.recordPass({ id: 'cleanup', kind: 'cleanup', totals: null })
    await rig.store.recordPass({ id: 'cleanup', kind: 'cleanup', totals: { retentionSeconds: 3 * 86_400 } })
  })

  test.each([
    ['replay --from 4d --dry-run', true],
    ['replay --from 4d --reason purged', true],
    ['replay --from 4d --type Expired --reason purged', true],
    ['replay --from 3d --dry-run', false],
    ['replay --destination sales --dry-run', false],
    ['discard --from 4d --dry-run', false],
  ])('%s warns about its start: %s', async (command, shouldWarn) => {
    await deliver('Placed')

    const { err } = await outbox(command)

    expect(err.replaceAll(/\s+/g, ' ').includes(WARNING)).toBe(shouldWarn)
  })

  test('warns about an earlier start in the console', async () => {
    const filter = { fromMs: Date.now() - 4 * DAY_MS }

    const { warnings } = await readPreview(database, 'outbox', { action: 'replay', filter })

    expect(warnings).toEqual([expect.stringContaining(WARNING)])
  })
})

describe('an event that "billing" has not recorded', () => {
  const billing = toConsumer('billing')
  const deliverTo = (destination: string) => deliver('Placed', 1, { destination })

  async function countMissed(executor = database): Promise<number> {
    const search = { consumer: billing, fromMs: 0, untilMs: Date.now() + HOUR_MS }
    return (await createConsumerStore(executor, 'outbox').findMissedEvents(search)).events
  }

  async function deliverAfterReroute(): Promise<string[]> {
    const ids = await rig.write('Placed', null, 1, { destination: 'sales' })
    await rig.act('reroute', { ids, to: 'billing' })
    await deliverAll()
    return ids
  }

  test.each<[string, boolean, () => Promise<string[]>]>([
    ["was addressed to another consumer's destination", false, () => deliverTo('sales')],
    ["was addressed to another name for that consumer's queue", false, () => deliverTo('sales-replay')],
    ["was addressed to another consumer's webhook", false, () => deliverTo('partner')],
    ['was addressed to its own destination', true, () => deliverTo('billing')],
    ["was addressed to a bus with another consumer's name", true, () => deliverTo('bus')],
    ['was addressed to an undeclared queue', true, () => deliverTo('undeclared')],
    ["was addressed to a webhook on another consumer's host", true, () => deliverTo('same-host')],
    ['was routed only to another consumer', true, () => deliver('Misrouted')],
    ['was addressed to another consumer and rerouted to this one', true, deliverAfterReroute],
  ])('and that %s counts as missed: %s', async (_, isMissed, write) => {
    const ids = await write()
    await passTime(rig, HOUR_MS)
    const missedIds = isMissed ? ids : []

    const missedCount = await countMissed()
    const details = await readEventDetails(database, 'outbox', ids[0]!)
    const search = await searchUnrecorded(database, 'outbox', billing, {})
    await rig.act('replay', { missedBy: 'billing', to: 'billing' })

    expect(missedCount).toBe(missedIds.length)
    expect(details?.unrecorded?.some(({ consumer }) => consumer === 'billing')).toBe(isMissed)
    expect(search.ids).toEqual(missedIds)
    expect(await readQueue('billing')).toEqual(missedIds)
  })

  test('stops counting as missed after an operator discards it for that consumer', async () => {
    const [skipped, missed] = await deliver('Placed', 2)
    await skip('billing', [skipped!])
    await skip('sales', [missed!])

    const missedCount = await countMissed()
    await rig.act('replay', { missedBy: 'billing', to: 'billing' })

    expect(missedCount).toBe(1)
    expect(await readQueue('billing')).toEqual([missed])
  })

  // On MySQL, the search runs with its definer's privileges.
  describe.runIf(rig.engine === 'postgres')('under the monitor role', async () => {
    const session = await rig.openSession()
    beforeEach(() => session.query('SET ROLE outbox_monitor'))

    test('counts as missed unless it was addressed to another consumer', async () => {
      await deliverTo('sales')
      await deliverTo('billing')

      expect(await countMissed(session.executor as SqlDatabase)).toBe(1)
    })

    test('is the only reason to need the privileges that schema 32 added', async () => {
      await record('billing', await deliver('Placed'))
      await rig.query('REVOKE SELECT (id, destination) ON outbox.events FROM outbox_monitor')
      onTestFinished(async () => {
        await rig.query('GRANT SELECT (id, destination) ON outbox.events TO outbox_monitor')
      })

      expect(await countMissed(session.executor as SqlDatabase)).toBe(0)
    })
  })
})
