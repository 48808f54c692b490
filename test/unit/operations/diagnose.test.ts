import { describe, expect, test } from 'vitest'
import type { Backlog } from '../../../src/core/model/backlog.js'
import type { DeliveryState } from '../../../src/operations/diagnostics/delivery-state.js'
import { checkDeliveries, checkLine } from '../../../src/operations/format/checks.js'
import type { Cause } from '../../../src/store/queries/causes.js'

const nowMs = Date.parse('2026-12-16T10:00:00Z')
const hour = 3_600_000
const id = '0197f3a2-7c1e-7d33-9a3b-6f0c8a1b2c3d'

const up: Backlog = {
  ...{ destination: 'orders', target: 'queue/orders', configured: true, paused: null, ageSeconds: 0, due: 0, scheduled: 0 },
  ...{ retrying: 0, suspected: 0, acknowledged: 0, failed: 0, oldestFailedSeconds: 0, blockedKeys: 0 },
}
const cause: Cause = {
  ...{ destination: 'orders', failed: false, suspected: false, errorCode: null, error: null, events: 1, behind: 0 },
  ...{ oldestMs: nowMs - 3 * hour, id, orderingKey: null, crashes: 0, typeRange: ['', ''], keyRange: ['', ''] },
}
const pass = (endedAgoMs: number, beganAgoMs = endedAgoMs): DeliveryState['life']['relay'] => ({
  ...{ firstBeganMs: nowMs - 9 * hour, lastBeganMs: nowMs - beganAgoMs, everySeconds: 60 },
  ended: { atMs: nowMs - endedAgoMs, version: '1.0.0', totals: {} },
})
const accessDenied = { seconds: 40, errorCode: 'AccessDenied', error: 'it says so.' }

const traffic = (written: number, delivered: number, key = 1): DeliveryState['traffic'] => ({
  destinations: [
    {
      // The averages of five minutes are misleading on purpose.
      ...{ destination: 'orders', writtenPerMinute: 50_000, deliveredPerMinute: 1, deliveredByMinute: [delivered / 6] },
      current: { writtenPerMinute: written, deliveredPerMinute: delivered },
    },
  ],
  busiest: { of: 1000, types: [], keys: [{ name: 'customer-7', events: key }] },
})

/** The problems as `status` prints them. */
function problems(state: Partial<DeliveryState>, schema = 'outbox'): string[] {
  const whole = {
    nowMs,
    destinations: [up],
    causes: [],
    pauses: [],
    paces: [],
    alarmAgeSeconds: null,
    unroutedTypes: [],
    scaling: null,
    horizonHolders: [],
    traffic: traffic(0, 0),
    life: { relay: pass(10_000), cleanup: pass(10_000) },
    ...state,
  }
  return checkDeliveries(whole, schema).flatMap((check) => (check.ok ? [] : [`${check.name} ${checkLine(check)}`]))
}

test('an outage is one problem, with its cause, backlog, age, last error and remedy', () => {
  const causes = [
    { ...cause, errorCode: 'AccessDenied', events: 4, behind: 200 },
    { ...cause, events: 1000 },
  ]
  expect(problems({ destinations: [{ ...up, paused: accessDenied }], causes })).toEqual([
    'destinations problem: AccessDenied at "orders" (queue/orders): 1204 events wait, the oldest for 3 hours. The last error: it says so. ' +
      "Action required: grant the permission that the error names, in the relay's role or in the destination's policy; " +
      'delivery then resumes within a minute; to retry: outbox retry --destination orders --status pending --reason "..."',
  ])
  const busy = { seconds: 0, errorCode: 'ServiceUnavailable', error: 'try later' }
  expect(problems({ destinations: [{ ...up, paused: busy }] })).toEqual([
    'destinations problem: ServiceUnavailable at "orders" (queue/orders): all requests fail. The last error: try later. ' +
      'It recovers automatically; the next probe is now; to retry: outbox retry --destination orders --status pending --reason "..."',
  ])
})

test('a failed event and the events that it blocks are one problem, which names it and offers the retry first', () => {
  const failed = { ...cause, failed: true, errorCode: 'InternalError', error: 'gave up after 10 charged attempts', behind: 200 }
  expect(problems({ causes: [failed] })).toEqual([
    `failed problem: InternalError at "orders": event ${id} failed 3 hours ago, and 200 later events of its ordering key wait behind it. ` +
      `The last error: gave up after 10 charged attempts. Action required: fix the cause and retry, or else reroute or discard it; ` +
      `to retry: outbox retry --id ${id} --destination orders --status failed --reason "..."; ` +
      `to let the later events overtake: outbox release --id ${id} --destination orders --reason "..."`,
  ])
  expect(problems({ causes: [{ ...failed, events: 12, behind: 0 }] })).toEqual([
    'failed problem: InternalError at "orders": 12 events failed, the first 3 hours ago. ' +
      'The last error: gave up after 10 charged attempts. Action required: ' +
      'fix the cause and retry, or else reroute or discard them; ' +
      'to retry: outbox retry --destination orders --status failed --error InternalError --reason "..."',
  ])
})

test('a rejection at a destination that is up is reported at once, not after the third request', () => {
  const refused = { ...cause, errorCode: 'AccessDenied', error: 'no', oldestMs: nowMs - 120_000 }
  expect(problems({ causes: [refused] })).toEqual([
    `overdue problem: AccessDenied at "orders": event ${id} is rejected repeatedly, for 2 minutes. The last error: no. ` +
      "Action required: grant the permission that the error names, in the relay's role or in the destination's policy; " +
      `to retry: outbox retry --id ${id} --destination orders --status pending --reason "..."`,
  ])
  expect(problems({ causes: [{ ...refused, errorCode: 'InternalError', behind: 1 }] })).toEqual([
    `overdue problem: InternalError at "orders": event ${id} is rejected repeatedly, for 2 minutes, and 1 later event of its ordering key ` +
      `waits behind it. The last error: no. Action required: fix the cause and retry, or discard what blocks the key; ` +
      `to retry: outbox retry --id ${id} --destination orders --status pending --reason "..."; ` +
      `to discard: outbox discard --id ${id} --destination orders --status pending --reason "..."`,
  ])
  expect(problems({ causes: [{ ...refused, oldestMs: nowMs - 50_000 }] })).toEqual([])
})

test('a backlog is attributed to the relay if that is stopped or was killed', () => {
  const causes = [{ ...cause, events: 7, oldestMs: nowMs - 180_000 }]
  expect(problems({ causes, life: { relay: pass(hour), cleanup: pass(0) } })).toEqual([
    'relay problem: the last relay pass ended 60 minutes ago, and the relay has no heartbeat: 7 events wait, the oldest for 3 minutes. ' +
      "Action required: check the relay's schedule, throttles and log on Lambda, or else that outbox run is running",
  ])
  expect(problems({ causes, life: { relay: pass(180_000, 20_000), cleanup: pass(0) } })).toEqual([
    'relay problem: the last relay pass ended 3 minutes ago, and later passes did not finish: 7 events wait, the oldest for 3 minutes. ' +
      "Action required: check the relay's log for errors, timeouts and out-of-memory crashes",
  ])
})

test('a misspelt destination is reported with a suggestion', () => {
  const destinations = [up, { ...up, destination: 'ordres', target: null, configured: false, due: 1 }]
  expect(problems({ destinations, causes: [{ ...cause, destination: 'ordres' }] })).toEqual([
    'unrouted problem: "ordres" is not configured: 1 event waits, for 3 hours. Action required: configure it again, ' +
      'or reroute its events; to reroute: outbox reroute --destination ordres --to orders --reason "..."',
  ])
})

test('a growing backlog is reported with its rates and the setting to change, and a shrinking one with its time to drain', () => {
  const causes = [{ ...cause, events: 4000 }]
  const waits = '4000 events wait, the oldest for 3 hours'
  expect(problems({ causes, traffic: traffic(1200, 800) })).toEqual([
    `overdue problem: the backlog of "orders" grows: ${waits}; 800 a minute are delivered and 1200 written. ` +
      'Action required: run more relays, or look again when the next relay pass has measured whether the destination is slow',
  ])
  expect(problems({ causes, traffic: traffic(1200, 800, 501) })).toEqual([
    expect.stringContaining('most events have the ordering key "customer-7", and are delivered one at a time'),
  ])
  expect(problems({ causes, traffic: traffic(800, 1200), alarmAgeSeconds: 86_400 })).toEqual([
    `overdue problem: late at "orders": ${waits}; 1200 a minute are delivered and 800 written. It recovers automatically; it drains in 10 minutes`,
  ])
})

test('a backlog that stays level under load gets the advice of a growing one', () => {
  const causes = [{ ...cause, events: 4000 }]
  expect(problems({ causes, traffic: traffic(960, 960) })).toEqual([
    expect.stringContaining('960 a minute are delivered and 960 written. Action required: run more relays'),
  ])
})

test.each([
  [2000, /the destination is slow, with a latency of 2000 ms a request: raise relay.requestsInFlight, then run more relays$/],
  [30, /the destination answers in 30 ms, so give the relay more CPU/],
])('the advice for a growing backlog follows the latency of its destination: %i ms', (requestMs, advice) => {
  const ended = { atMs: nowMs, version: '1.0.0', totals: { 'requestMs:orders': requestMs, 'requestMs:other': 900 } }
  const life = { relay: { ...pass(0), ended }, cleanup: pass(0) }
  expect(problems({ causes: [{ ...cause, events: 4000 }], traffic: traffic(1200, 800), life })).toEqual([
    expect.stringMatching(advice),
  ])
})

test('a backlog that no relay can work on is not blamed on capacity', () => {
  const causes = [{ ...cause, events: 4000 }]
  expect(problems({ causes, traffic: traffic(1200, 800), readOnly: true })).toEqual([
    expect.stringMatching(/^relay problem: this server is a replica or is read-only.*its disk is not full$/),
  ])
  expect(problems({ causes, traffic: traffic(1200, 0) })).toEqual([
    expect.stringMatching(/required: nothing was delivered in the last minute: .* disk is not full$/),
  ])
  expect(problems({ readOnly: true })).toEqual([])
})

test('a suggested command names a non-default schema, so that it cannot change another outbox', () => {
  const [problem] = problems({ destinations: [{ ...up, paused: accessDenied }] }, 'billing')
  expect(problem).toContain('outbox retry --destination orders --status pending --reason "..." --schema billing')
})

test.each([
  ['https://sqs.eu-central-1.amazonaws.com/111122223333/orders', 'sqs:SendMessage'],
  ['arn:aws:sns:eu-central-1:111122223333:orders', 'sns:Publish'],
  ['arn:aws:events:eu-central-1:111122223333:event-bus/orders', 'events:PutEvents'],
])('denied access to %s names the permission %s', (target, permission) => {
  const advice = `grant ${permission} to the relay's role`
  expect(problems({ destinations: [{ ...up, target, paused: accessDenied }] }).join()).toContain(advice)
  for (const failed of [false, true])
    expect(
      problems({ destinations: [{ ...up, target }], causes: [{ ...cause, failed, errorCode: 'AccessDenied' }] }).join(),
    ).toContain(advice)
})

test('the oldest holder of the horizon is named, with the statement that ends it', () => {
  const session = { kind: 'session', name: '4711', user: 'ann', application: 'psql', seconds: 10_800, transactions: 9 } as const
  const slot = {
    kind: 'replication-slot',
    name: 'dr',
    user: null,
    application: null,
    seconds: null,
    transactions: 200_000,
  } as const
  expect(problems({ horizonHolders: [session, slot] })).toEqual([
    'horizon problem: a long transaction slows down claims: session 4711 (user "ann", application "psql", open for 3 hours), ' +
      'the oldest of 2, keeps dead rows in the queue. Action required: end its transaction, or end the session with ' +
      'pg_terminate_backend (PostgreSQL) or KILL (MySQL)',
  ])
  expect(problems({ horizonHolders: [slot] })[0]).toMatch(/replication slot "dr" \(200000 transactions old\).*drop the slot/)
})

test('a backlog of one key is a hot key, although most recent events had other keys', () => {
  const causes = [{ ...cause, orderingKey: 'tenant-1', behind: 1500 }]
  expect(problems({ causes, traffic: traffic(300, 100) })).toEqual([expect.stringContaining('ordering key "tenant-1"')])
})

test('a relay that has used up its restarts is a problem', () => {
  expect(problems({ scaling: { helpers: 0, restarts: 9 } })).toEqual([])
  expect(problems({ scaling: { helpers: 0, restarts: 10 } })).toEqual([
    expect.stringMatching(/^relay problem: the relay was restarted 10 times .*check the relay's log/),
  ])
})

describe('a backlog that is older than its alarm allows', () => {
  const unavailable = { seconds: 30, errorCode: 'ServiceUnavailable', error: 'try later' }
  const waiting = { ...cause, events: 40, oldestMs: nowMs - 300_000 }

  test.each<[string, Partial<DeliveryState>]>([
    ['at a destination that is down', { destinations: [{ ...up, paused: unavailable }], causes: [waiting] }],
    ['that is rejected', { causes: [{ ...waiting, errorCode: 'InternalError' }] }],
    ['that is throttled', { causes: [{ ...waiting, errorCode: 'Throttling' }] }],
    ['that drains', { causes: [waiting], traffic: traffic(0, 100) }],
    ['that stands still', { causes: [waiting] }],
    [
      'behind an event that was just retried',
      { destinations: [{ ...up, ageSeconds: 300 }], causes: [{ ...cause, behind: 39, oldestMs: nowMs }] },
    ],
  ])('requires action for an event %s', (_, state) => {
    for (const alarmAgeSeconds of [null, 299]) {
      expect(problems({ ...state, alarmAgeSeconds })).toEqual([expect.stringContaining('. Action required: ')])
    }
    expect(problems({ ...state, alarmAgeSeconds: 301 })).toEqual([expect.stringContaining('. It recovers automatically; ')])
  })

  test('is a problem before it is a minute old, if the alarm is that strict', () => {
    const causes = [{ ...cause, oldestMs: nowMs - 20_000 }]
    expect(problems({ causes })).toEqual([])
    expect(problems({ causes, alarmAgeSeconds: 15 })).toEqual([expect.stringContaining('Action required')])
  })
})

test('a rejecting destination is reported with what the rejected events have in common', () => {
  const rejected: Cause = { ...cause, errorCode: 'InternalError', events: 30, typeRange: ['OrderPaid', 'OrderPaid'] }
  const report = (...others: Partial<Cause>[]): string =>
    problems({
      destinations: [{ ...up, paused: { seconds: 5, errorCode: 'InternalError', error: 'no' } }],
      paces: [{ destination: 'orders', maxPerSecond: null, rejectsAll: true }],
      causes: [
        { ...rejected, keyRange: ['tenant-7/order-10', 'tenant-7/order-19'] },
        { ...cause, events: 500, typeRange: ['A', 'Z'] },
        ...others.map((other) => ({ ...rejected, events: 10, ...other })),
      ],
    }).join()

  expect(report({ errorCode: 'OtherError', keyRange: ['tenant-7/invoice-1', 'tenant-7/invoice-9'] })).toContain(
    'it responds, but has rejected all recent requests; ' +
      'all 40 rejected events have the type OrderPaid and an ordering key that begins with "tenant-7/". The last error: no. ' +
      'Action required: find out why the destination rejects these events',
  )
  expect(report({ errorCode: 'OtherError', typeRange: ['OrderPaid', 'OrderShipped'] })).not.toContain('rejected events have')
})

test('an event that can never be sent leads with discard and reroute, and offers the retry last', () => {
  const tooLarge: Cause = { ...cause, failed: true, errorCode: 'TooLarge', error: '300 KB', behind: 2, keyRange: ['k', 'k'] }
  const [problem = ''] = problems({ causes: [tooLarge] })
  expect(problem).toContain(
    'the rejected event has the ordering key "k". The last error: 300 KB. Action required: discard or reroute it',
  )
  expect(problem.match(/(?<=: outbox )\w+/g)).toEqual(['discard', 'reroute', 'release', 'retry'])
})

test.each([
  ['grows', 1200],
  ['drains', 0],
])('a backlog behind maxPerSecond is not advised more relays while it %s', (_, written) => {
  const ended = { atMs: nowMs, version: '1.0.0', totals: { 'requestMs:orders': 30 } }
  const state = {
    causes: [{ ...cause, events: 4000 }],
    traffic: traffic(written, 540),
    life: { relay: { ...pass(0), ended }, cleanup: pass(0) },
  }
  const limitedTo = (maxPerSecond: number): string =>
    problems({ ...state, paces: [{ destination: 'orders', maxPerSecond, rejectsAll: false }] }).join()
  expect(limitedTo(10)).toMatch(/its maxPerSecond of 10 limits all relays together: raise that if the destination can take more$/)
  expect(limitedTo(1000)).toMatch(/run more relays$/)
})

test('events without a route are reported with the warning that their keys overtake them', () => {
  const destinations = [{ ...up, destination: '', configured: false }]
  const unrouted = (keyRange: Cause['keyRange']): string =>
    problems({ destinations, causes: [{ ...cause, destination: '', keyRange }] }).join()
  expect(unrouted(['', 'k'])).toContain('later events of their ordering keys overtake them')
  expect(unrouted(['', ''])).not.toContain('overtake')
})
