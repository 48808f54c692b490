import { beforeEach, describe, expect, test } from 'vitest'
import { deadlineAfter } from '../../../src/core/model/deadline.js'
import { SqlError } from '../../../src/core/model/errors.js'
import type { ExpectedConsumers } from '../../../src/core/model/expected-consumers.js'
import { checkConsumers } from '../../../src/core/optional/consumer-checks.js'
import type { SqlDatabase } from '../../../src/core/ports/index.js'
import { systemClock, systemRandom } from '../../../src/db/shared/system-clock.js'
import { findDeclarationProblem } from '../../../src/operations/diagnostics/consumers.js'
import { readDeliveryState } from '../../../src/operations/diagnostics/delivery-state.js'
import { readMetrics } from '../../../src/operations/diagnostics/metrics.js'
import { checkDeliveries } from '../../../src/operations/format/checks.js'
import { declareConsumers } from '../../../src/operations/install/declare-consumers.js'
import { writeConsumerDeclaration } from '../../../src/store/monitor/consumer-store.js'
import { installEmptyInbox } from '../../support/database/pruning.js'
import { cleanUpOnce, delivered, failed, startQueueRig } from '../../support/database/queue-rig.js'
import { RecordingTelemetry } from '../../support/telemetry/recording-telemetry.js'

const HOUR_MS = 3_600_000
const ODD_TYPE = 'Gerät."1" \\ $[0] 🙂'

const rig = await startQueueRig('missed_events')
const database = rig.executor as SqlDatabase

const declare = (consumers: ExpectedConsumers['consumers'] | null | undefined, installation = 'shop') =>
  declareConsumers(
    { database, schema: 'outbox', clock: systemClock, deadline: deadlineAfter(systemClock, 60_000) },
    installation,
    consumers && { consumers, afterSeconds: 3600 },
  )

beforeEach(async () => {
  await rig.clear(
    ['bus', 'audit'],
    [
      { eventType: 'Both', to: ['bus', 'audit'] },
      { eventType: '*', to: 'bus' },
    ],
  )
  await installEmptyInbox(rig.engine, rig)
  await writeConsumerDeclaration(database, 'outbox', null)
  await declare({ stock: ['Placed', 'Both', ODD_TYPE] })
  await record(['an event from last week'])
  await passHours(2)
})

/** Moves every stored time into the past. */
async function passHours(hours: number): Promise<void> {
  const shiftTimes = (json: string | null) =>
    json?.replaceAll(/(?<="(?:since|until|at)Ms":)\d+/g, (ms) => String(Number(ms) - hours * HOUR_MS)) ?? null

  await rig.query(`UPDATE outbox.receipts SET at = at - ${rig.dialect.ms(hours * HOUR_MS)}`)
  for (const [table, column] of [
    ['meta', 'expected_consumers'],
    ['event_scan', 'consumer_positions'],
  ]) {
    const [row] = await rig.query<{ stored_json: string | null }>(
      `SELECT ${column} AS stored_json FROM outbox.${table}`,
    )
    await rig.query(`UPDATE outbox.${table} SET ${column} = $1`, [shiftTimes(row?.stored_json ?? null)])
  }
}

const settleAll = async (destination: string, outcome = delivered) =>
  rig.settle(destination, await rig.claim(destination), outcome)

async function deliver(type: string, count = 1): Promise<string[]> {
  const written = await rig.write(type, null, count)
  await settleAll('bus')
  return written
}

async function record(ids: readonly string[], consumer = 'stock'): Promise<void> {
  const rows = ids.map((id) => `('${consumer}', '${id}')`)
  await rig.query(`INSERT INTO outbox.inbox_events (consumer, event_id) VALUES ${rows.join()}`)
}

async function runMonitor(consumers = ['stock']): Promise<RecordingTelemetry> {
  const telemetry = new RecordingTelemetry()
  const deadline = deadlineAfter(systemClock, 120_000)
  await checkConsumers({ store: rig.store, consumers, telemetry, clock: systemClock, random: systemRandom, deadline })
  expect(telemetry.samples('MissedEvents')).toBe(consumers.length)
  return telemetry
}

const countMissed = async (consumers?: string[]) => (await runMonitor(consumers)).sum('MissedEvents')
const readChecks = async () =>
  checkDeliveries(await readDeliveryState(database, 'outbox'), 'outbox').filter(({ name }) => name === 'missed')
const replay = (filter: object) => rig.act('replay', filter, { replayId: systemRandom.uuid() })

/** Adds receipts of an undeclared type, a hundred per millisecond, after all existing ones. */
async function addOtherReceipts(count: number): Promise<void> {
  const digits = `(${Array.from({ length: 10 }, (_, digit) => `SELECT ${digit} AS d`).join(' UNION ALL ')})`
  const id = rig.engine === 'mysql' ? 'UUID()' : 'gen_random_uuid()'
  const millisecond =
    rig.engine === 'mysql' ? 'INTERVAL (1 + n DIV 100) * 1000 MICROSECOND' : `(1 + n / 100) * interval '1 ms'`
  await rig.query(`INSERT INTO outbox.receipts (event_id, destination, at, outcome, attempts, event_type)
    SELECT ${id}, 'bus', ${rig.dialect.now} + ${millisecond}, 'delivered', 1, 'Other'
    FROM (
      SELECT a.d + 10 * b.d + 100 * c.d + 1000 * e.d + 10000 * f.d AS n
      FROM ${digits} a, ${digits} b, ${digits} c, ${digits} e, ${digits} f
    ) numbers
    WHERE n < ${count}`)
}

describe('a delivered event with no inbox record', () => {
  test.each(['Placed', ODD_TYPE])('is reported after missedAfter until it is recorded (%s)', async (type) => {
    const [handled, ...missed] = await deliver(type, 3)
    await record([handled!])
    await record(missed, 'another consumer')
    expect(await countMissed()).toBe(0)

    await passHours(2)
    expect((await runMonitor()).logged('events-missed')).toEqual([
      expect.objectContaining({ consumer: 'stock', eventType: type, destination: 'bus', events: 2, isPartial: false }),
    ])
    await passHours(48)
    expect(await countMissed()).toBe(2)

    await record(missed)
    expect(await countMissed()).toBe(0)
    expect(await readChecks()).toMatchObject([{ ok: true }])
  })

  test.each<[string, () => Promise<unknown>]>([
    ['its retention period expires', () => cleanUpOnce(rig.store, 60, 100)],
    ['its type is no longer declared', () => declare({ stock: ['Both'] })],
    ['another installation takes over', () => declare({ stock: ['Placed'] }, 'staging')],
    ['another installation takes over without a configuration', () => declare(undefined, 'staging')],
  ])('is no longer reported when %s', async (_, change) => {
    await deliver('Placed')
    await passHours(2)
    expect(await countMissed()).toBe(1)

    await change()
    await passHours(3)

    expect(await countMissed()).toBe(0)
  })

  test.each<[string, () => Promise<unknown>]>([
    ['a deployment that adds a type', () => declare({ stock: ['Shipped', 'Placed'] })],
    ['a migration without a configuration', () => declare(undefined)],
    ['a replay that is waiting', () => replay({ destination: 'bus' })],
    ['a replay to another destination', () => replay({ to: 'audit' }).then(() => settleAll('audit'))],
  ])('is still reported after %s', async (_, change) => {
    await deliver('Placed')
    await passHours(2)
    expect(await countMissed()).toBe(1)

    await change()

    expect(await countMissed()).toBe(1)
  })

  test('counts once after it leaves its last queue, and status offers a replay for each destination', async () => {
    await deliver('Both', 2)
    await passHours(2)
    expect(await countMissed()).toBe(0)

    await settleAll('audit')
    expect(await countMissed()).toBe(0)

    await passHours(2)
    expect(await countMissed()).toBe(2)
    const [check] = await readChecks()
    expect(check?.text).toContain('consumer "stock" missed 2 events')
    expect(check?.lines?.slice(-2)).toEqual([
      expect.stringMatching(/^outbox replay --destination audit --from \S+ --until \S+ --limit all --dry-run$/),
      expect.stringMatching(/^outbox replay --destination bus --from \S+ --until \S+ --limit all --dry-run$/),
    ])
  })

  test("gets one replay that covers the gap's events of all types and no others", async () => {
    await record(await deliver('Placed'))
    await passHours(1)
    await deliver('Placed')
    await deliver('Other')
    await deliver(ODD_TYPE)
    await passHours(1)
    await record(await deliver('Placed'))
    await passHours(2)

    const [check] = await readChecks()

    expect(check?.diagnostic?.actions).toHaveLength(1)
    expect(await replay(check!.diagnostic!.actions[0]!.filter)).toBe(3)
  })

  test('is reported by status and metrics without moving the position', async () => {
    await deliver('Placed')
    await passHours(2)

    expect(await readChecks()).toMatchObject([{ ok: false, diagnostic: { cause: 'events-missed', count: 1 } }])
    expect(await readMetrics(database, 'outbox', 'shop')).toContain(
      'outbox_missed_events{installation="shop",consumer="stock"} 1',
    )
    expect(await rig.query('SELECT * FROM outbox.event_scan')).toEqual([])
  })

  test("causes a notice instead of an error for a role that can't read the declaration", async () => {
    const denied = new SqlError('permanent', 'permission denied', { errorName: 'DatabaseError', sqlState: '42501' })
    const execute: SqlDatabase['execute'] = (statement, options) =>
      statement.sql.includes('expected_consumers') ? Promise.reject(denied) : database.execute(statement, options)
    const restricted = { execute, serverVersion: () => database.serverVersion() } as SqlDatabase

    await expect(readDeliveryState(restricted, 'outbox')).resolves.not.toHaveProperty('consumers')
    expect(await readMetrics(restricted, 'outbox', 'shop')).toContain('outbox_lost_events{installation="shop"} 0')
    expect(await findDeclarationProblem(restricted, 'outbox')).toContain('missed events are not checked')
    expect(await findDeclarationProblem(database, 'outbox')).toBeNull()
  })

  test('is found behind full pages in one run, and a full page makes the count a minimum', async () => {
    await addOtherReceipts(21_000)
    await passHours(1)
    await deliver('Placed')
    await addOtherReceipts(21_000)
    await passHours(2)

    expect(await countMissed()).toBe(1)
    const [check] = await readChecks()
    expect(check?.text).toContain('missed at least 1 event')
    expect(check?.lines?.at(-1)).toMatch(/^outbox replay --destination bus --from \S+ --limit all --dry-run$/)
  })
})

test.each<[string, () => Promise<unknown>]>([
  ['has an undeclared type', () => deliver('Other')],
  ['differs from a declared type only in case', () => deliver('placed')],
  ['is scheduled', () => rig.write('Placed', null, 1, { inMs: 24 * HOUR_MS })],
  ['has failed', () => rig.write('Placed').then(() => settleAll('bus', failed))],
  ['has failed at another destination', () => deliver('Both').then(() => settleAll('audit', failed))],
  ['was discarded', async () => rig.act('discard', { ids: await rig.write('Placed') })],
  [
    'was delivered before its type took effect and is replayed for another consumer',
    async () => {
      await declare({ stock: ['Placed', 'Shipped'] })
      await deliver('Shipped')
      await passHours(2)
      await replay({ to: 'audit' })
      await settleAll('audit')
    },
  ],
])('an event is not reported as missed if it %s', async (_, cause) => {
  await cause()
  await passHours(2)

  expect(await countMissed()).toBe(0)
})

describe('a check that cannot work counts as one event', () => {
  test.each<[string, string, () => Promise<unknown>]>([
    ['unreadable', 'inbox_events', () => rig.query('DROP TABLE outbox.inbox_events')],
    [
      'unknown-name',
      'no records with this name',
      () => rig.query('DELETE FROM outbox.inbox_events').then(() => deliver('Placed')),
    ],
  ])('and status suggests no replay if its fault is %s', async (fault, problem, cause) => {
    await cause()
    await passHours(2)

    const telemetry = await runMonitor()

    expect(telemetry.sum('MissedEvents')).toBe(1)
    expect(telemetry.logs).toEqual([
      {
        message: 'consumer-unchecked',
        fields: { consumer: 'stock', fault, problem: expect.stringContaining(problem) as string },
      },
    ])
    expect(await readChecks()).toMatchObject([{ ok: false, diagnostic: { fault, actions: [] } }])
  })

  test('if the migration did not record the consumer', async () => {
    const telemetry = await runMonitor(['stock', 'email'])

    expect(telemetry.sum('MissedEvents')).toBe(1)
    expect(telemetry.logged('consumer-unchecked')).toMatchObject([{ consumer: 'email', fault: 'not-recorded' }])
  })
})

describe('a deployment raises no alarm', () => {
  test("while a new consumer's inbox does not exist yet", async () => {
    await rig.query('DROP TABLE outbox.inbox_events')
    await declare({ email: ['Placed'] })
    await deliver('Placed')

    expect(await countMissed(['email'])).toBe(0)
  })

  test.each([null, { email: ['Placed'] }])('while the monitor still has a removed consumer (%j)', async (consumers) => {
    await deliver('Placed')
    await passHours(2)

    await declare(consumers)
    expect(await countMissed()).toBe(0)

    // A monitor that's never updated must not look healthy forever.
    await passHours(2)
    expect(await countMissed()).toBe(1)
  })
})

test('status has no check for missed events after the setting is removed', async () => {
  await declare(null)

  expect(await readChecks()).toEqual([])
})
