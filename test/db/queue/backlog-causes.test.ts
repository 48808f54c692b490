import { beforeEach, describe, expect, test } from 'vitest'
import type { SqlDatabase } from '../../../src/core/ports/index.js'
import { loadTotals } from '../../../src/core/relay/request-load.js'
import { readContrasts } from '../../../src/operations/diagnostics/contrast.js'
import { readDeliveryState } from '../../../src/operations/diagnostics/delivery-state.js'
import { checkDeliveries } from '../../../src/operations/format/checks.js'
import { readCauses } from '../../../src/store/monitor/causes.js'
import { readLoads } from '../../../src/store/monitor/heartbeats.js'
import { delivered, retryAfter, failed, startQueueRig, unsent } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('causes')
const { write, claim, settle, act, query } = rig

beforeEach(() => rig.clear(['a', 'b'], [{ eventType: '*', to: 'a' }]))

const readBacklogCauses = () => readCauses(rig.executor, 'outbox')

describe('the report of backlog causes', () => {
  test('counts each due event once, grouping blocked events with the event that blocks them', async () => {
    const blocker = (await write('E', 'blocked', 4))[0]
    const [head, ...followers] = await claim('a')
    await settle('a', [head!], failed)
    await settle('a', followers, unsent)

    const rejectedId = (await write('E', 'refused', 3))[0]
    const [next, ...others] = await claim('a')
    await settle('a', [next!], retryAfter(3_600_000))
    await settle('a', others, unsent)

    await write('E', null, 5)
    await write('E', 'fresh', 2)
    await write('E', 'later', 1, { inMs: 3_600_000 })

    const causes = await readBacklogCauses()

    expect(causes).toHaveLength(3)
    expect(causes).toMatchObject([
      { failed: false, errorCode: null, events: 6, behind: 1, suspected: false },
      { failed: true, errorCode: 'X', error: 'x', events: 1, behind: 3, id: blocker },
      { failed: false, errorCode: 'X', events: 1, behind: 2, keysBehind: 1, id: rejectedId },
    ])
    expect(
      causes.every(({ destination, oldestMs }) => destination === 'a' && Math.abs(Date.now() - oldestMs) < 60_000),
    ).toBe(true)
  })

  test('excludes an acknowledged event but includes the events it blocks', async () => {
    const ids = await write('E', 'k', 2)
    const [head, ...followers] = await claim('a')
    await settle('a', [head!], failed)
    await settle('a', followers, unsent)
    await write('E')
    await act('acknowledge', { ids: [ids[0]] })

    expect(await readBacklogCauses()).toMatchObject([
      { failed: true, events: 0, behind: 1, id: ids[0] },
      { failed: false, events: 1, behind: 0 },
    ])

    await act('acknowledge', {})
    expect(await readBacklogCauses()).toEqual([])
  })

  test('includes the range of event types and ordering keys for each cause', async () => {
    await write('Paid', 'tenant-7/a')
    await write('Shipped', 'tenant-7/b')
    await settle('a', await claim('a'), failed)
    await act('release', { orderingKey: 'tenant-7/b' })
    await write('Paid', null, 3)
    await settle('a', await claim('a'), retryAfter(3_600_000))

    expect(await readBacklogCauses()).toMatchObject([
      { failed: false, typeRange: ['Paid', 'Paid'], keyRange: ['', ''] },
      { failed: true, typeRange: ['Paid', 'Shipped'], keyRange: ['tenant-7/a', 'tenant-7/b'] },
    ])
  })

  test('prefers an event that a higher MaximumMessageSize would allow as the PayloadTooLarge example', async () => {
    const [, fixable] = await write('E', null, 3)
    await settle('a', await claim('a'), {
      kind: 'failed',
      charge: true,
      errorCode: 'PayloadTooLarge',
      error: 'takes 9 (the limit of SQS)',
    })
    await query(
      `UPDATE outbox.queue SET last_error = 'takes 1 (its attribute MaximumMessageSize)' WHERE event_id = '${fixable}'`,
    )

    expect(await readBacklogCauses()).toMatchObject([{ events: 3, id: fixable }])
  })

  test('lists an event that crashed three relays as a separate cause', async () => {
    const ids = await write('E', null, 3)
    await query(`UPDATE outbox.queue SET crashes = 3 WHERE event_id = '${ids[1]}'`)

    expect(await readBacklogCauses()).toMatchObject([
      { events: 2, suspected: false },
      { events: 1, suspected: true, crashes: 3, id: ids[1] },
    ])
  })
})

test("readLoads returns each destination's latest complete load measurement unless the measurement is stale", async () => {
  const slots = {
    requestMs: 30,
    requestsInFlight: 8,
    keysInFlight: 8,
    failingPercent: 0,
    throttledRequests: 0,
    cpuPercent: 5,
  }
  const buildLoadTotals = (destination: string, busyPercent: number) =>
    Object.fromEntries(loadTotals(destination, { ...slots, busyPercent }))
  // The last run simulates an earlier release that only measured latency.
  const passes = [
    buildLoadTotals('c', 10),
    buildLoadTotals('a', 20),
    buildLoadTotals('a', 95),
    buildLoadTotals('b:a', 40),
    { 'requestMs:a': 30 },
  ]
  for (const [index, totals] of passes.entries()) {
    await rig.store.recordPass({ id: `pass ${index}`, kind: 'relay', totals: null })
    await rig.store.recordPass({ id: `pass ${index}`, kind: 'relay', totals })
    await query(`UPDATE outbox.passes SET ended_at = ended_at - INTERVAL '40' SECOND`)
  }

  const loads = await readLoads(rig.executor, 'outbox', ['a', 'b', 'c'])

  expect(loads).toMatchObject([{ destination: 'a', load: { ...slots, busyPercent: 95 } }])
})

describe('the attribute that readContrasts reports as unique to rejected events', () => {
  // Each row has a type, a version, an aggregate type, an aggregate id and an ordering key.
  const insert = (...rows: string[]) =>
    query(`INSERT INTO outbox.events (event_type, event_version, aggregate_type, aggregate_id, ordering_key, payload)
      VALUES ${rows.map((row) => `(${row}, '{}')`).join()}`)
  const accepted = ["'Paid', 1, 'order', '1', 'shop/a/1'", "'Sent', 2, 'order', '2', 'shop/a/2'"]

  test.each([
    [
      'the event type if only that type is rejected',
      ["'New', 1, 'order', '3', NULL", "'New', 2, 'order', '4', NULL"],
      { eventType: 'New' },
    ],
    [
      'the event type and version if only that version is rejected',
      ["'Paid', 2, 'order', '3', NULL"],
      { eventType: 'Paid', eventVersion: 2 },
    ],
    [
      'the aggregate if only its events are rejected',
      ["'Paid', 1, 'cart', '7', NULL", "'Sent', 2, 'cart', '7', NULL"],
      { aggregateType: 'cart', aggregateId: '7' },
    ],
    [
      "the key prefix if only one tenant's events are rejected",
      ["'Paid', 1, 'order', '3', 'shop/b/3'", "'Sent', 2, 'order', '4', 'shop/b/4'"],
      { keyPrefix: 'shop/b/' },
    ],
    [
      'absent if the rejected events resemble the accepted ones',
      ["'Paid', 1, 'order', '3', 'shop/a/3'", "'Paid', 1, 'order', '4', 'shop/a/4'"],
      {},
    ],
  ])('is %s', async (_, rejected, traits) => {
    await insert(...rejected)
    await settle('a', await claim('a'), failed)
    await insert(...accepted)
    await settle('a', await claim('a'), delivered)

    const [contrast] = await readContrasts(rig.executor, 'outbox', await readBacklogCauses())

    expect(contrast?.accepted).toBe(2)
    expect(Object.fromEntries(contrast!.traits.map(({ name, value }) => [name, value]))).toEqual(traits)
  })

  test('is absent if the other events were accepted only after the last rejection', async () => {
    await write('New', null, 3)
    await settle('a', await claim('a'), retryAfter(3_600_000))
    await insert(...accepted)
    await settle('a', await claim('a'), delivered)

    expect(await readContrasts(rig.executor, 'outbox', await readBacklogCauses())).toMatchObject([
      { accepted: 0, traits: [] },
    ])
  })
})

const TOPIC_ARN = 'arn:aws:sns:us-east-1:111122223333:orders'

describe.each([
  ['retrying', 'Webhook404', retryAfter(3_600_000), 'https://partner.example.com', 'retry'],
  // A recreated topic accepts events even without subscribers, so a retry could lose the rest of the backlog.
  ['retrying', 'NotFound', retryAfter(3_600_000), TOPIC_ARN, 'pause'],
  ['failed', 'AccessDenied', failed, TOPIC_ARN, 'retry'],
])('if an outage left events %s with %s, outbox status', (_, errorCode, outcome, target, command) => {
  beforeEach(async () => {
    await query(`UPDATE outbox.destinations SET target = '${target}' WHERE name = 'a'`)
    await write('E', null, 3)
    await settle('a', await claim('a'), outcome)
    await query(`UPDATE outbox.queue SET last_error_code = '${errorCode}',
      due_at = due_at - INTERVAL '1' HOUR, tried_at = tried_at - INTERVAL '30' MINUTE`)
    await rig.store.recordPass({ id: errorCode, kind: 'relay', totals: null })
    await rig.store.recordPass({ id: errorCode, kind: 'relay', totals: {} })
  })

  async function readProblem(): Promise<string | undefined> {
    const checks = checkDeliveries(await readDeliveryState(rig.executor as SqlDatabase, 'outbox'), 'outbox')
    return checks.find(({ text }) => text.includes(errorCode))?.lines?.join('\n')
  }

  test('suspects the destination while it has accepted nothing', async () => {
    expect(await readProblem()).toContain('no other events were accepted')
  })

  test(`suggests a ${command} without blaming the destination once it accepts events again`, async () => {
    await write('E')
    await settle('a', await claim('a'), delivered)
    // At first, retrying events only count as catching up.
    await query("UPDATE outbox.receipts SET at = at - INTERVAL '5' MINUTE")

    const problem = await readProblem()

    expect(problem).toMatch(/may have recovered[^]*if the problem is not fixed yet/)
    expect(problem).not.toContain('no other events')
    expect(problem?.match(/outbox (retry|pause)/g)).toEqual([`outbox ${command}`])
  })
})
