import { describe, expect, test } from 'vitest'
import type { Backlog } from '../../../src/core/model/backlog.js'
import { loadTotals, type RequestLoad } from '../../../src/core/relay/request-load.js'
import type { Contrast } from '../../../src/operations/diagnostics/contrast.js'
import type { DeliveryState } from '../../../src/operations/diagnostics/delivery-state.js'
import { findSlowestThroughput, computeDestinationThroughputs } from '../../../src/operations/diagnostics/throughput.js'
import { checkDeliveries } from '../../../src/operations/format/checks.js'
import { formatTimeToDrain } from '../../../src/operations/format/text.js'
import type { Cause } from '../../../src/store/monitor/causes.js'

const nowMs = Date.parse('2026-12-16T10:00:00Z')
const HOUR_MS = 3_600_000
const id = '0197f3a2-7c1e-7d33-9a3b-6f0c8a1b2c3d'

const healthyBacklog: Backlog = {
  destination: 'orders',
  target: 'queue/orders',
  configured: true,
  paused: null,
  ageSeconds: 0,
  due: 0,
  scheduled: 0,
  retrying: 0,
  suspected: 0,
  acknowledged: 0,
  failed: 0,
  oldestFailedSeconds: 0,
  blockedKeys: 0,
}
const cause: Cause = {
  destination: 'orders',
  failed: false,
  suspected: false,
  errorCode: null,
  error: null,
  events: 1,
  behind: 0,
  keysBehind: 0,
  oldestMs: nowMs - 3 * HOUR_MS,
  id,
  orderingKey: null,
  crashes: 0,
  typeRange: ['', ''],
  keyRange: ['', ''],
}
const buildPass = (endedAgoMs: number, startedAgoMs = endedAgoMs): DeliveryState['life']['relay'] => ({
  firstBeganMs: nowMs - 9 * HOUR_MS,
  lastBeganMs: nowMs - startedAgoMs,
  lastUnfinishedMs: null,
  everySeconds: 60,
  longestMs: 0,
  ended: { beganMs: nowMs - endedAgoMs, atMs: nowMs - endedAgoMs, version: '1.0.0', totals: {} },
})
const accessDenied = { seconds: 40, errorCode: 'AccessDenied', error: 'it says so.' }

const traffic = (written: number, delivered: number): DeliveryState['traffic'] => ({
  destinations: [
    {
      // The five-minute averages are deliberately misleading.
      destination: 'orders',
      writtenPerMinute: 50_000,
      deliveredPerMinute: 1,
      deliveredByMinute: [delivered / 6],
      current: { writtenPerMinute: written, deliveredPerMinute: delivered },
    },
  ],
  busiest: { of: 1000, types: [], keys: [{ name: 'customer-7', events: 900 }] },
})

/** Builds the load that the last relay pass measured. */
function buildLoads(load: Partial<RequestLoad>, endedAgoMs = 0): DeliveryState['loads'] {
  const idle = {
    requestMs: 30,
    requestsInFlight: 8,
    keysInFlight: 8,
    busyPercent: 20,
    failingPercent: 0,
    throttledRequests: 0,
  }
  return [
    { destination: 'other', atMs: nowMs, load: { ...idle, cpuPercent: 99 } },
    { destination: 'orders', atMs: nowMs - endedAgoMs, load: { ...idle, cpuPercent: 10, ...load } },
  ]
}

const othersAccepted = (errorCode: string, changes: Partial<Contrast> = {}): Contrast[] => [
  {
    destination: 'orders',
    errorCode,
    accepted: 50,
    lastAcceptedMs: nowMs,
    isInterleaved: true,
    traits: [],
    alike: 50,
    ...changes,
  },
]

/** Returns the problems as `status` prints them. */
function findProblems(state: Partial<DeliveryState>, schema = 'outbox'): string[] {
  const fullState = {
    nowMs,
    destinations: [healthyBacklog],
    causes: [],
    pauses: [],
    paces: [],
    alarmAgeSeconds: null,
    schedule: null,
    unroutedTypes: [],
    scaling: null,
    horizonHolders: [],
    traffic: traffic(0, 0),
    life: { relay: buildPass(10_000), cleanup: buildPass(10_000) },
    ...state,
  }
  return checkDeliveries(fullState, schema).flatMap((check) =>
    check.ok ? [] : [`${check.name} ${check.lines?.join('\n')}`],
  )
}

test('outbox status reports a destination outage once, with its cause, backlog, age, last error and fix', () => {
  const causes = [
    { ...cause, errorCode: 'AccessDenied', events: 4, behind: 200 },
    { ...cause, events: 1000 },
  ]

  expect(findProblems({ destinations: [{ ...healthyBacklog, paused: accessDenied }], causes })).toEqual([
    `destinations problem: AccessDenied at "orders" (queue/orders)
- 1204 events are waiting, the oldest for 3 hours
- it is down and not accepting requests, so the relays are backing off; the next attempt is in 40 seconds
- last error: it says so
Action required: grant the permission named in the error, using the relay's role or the destination's policy. Then retry the events
outbox retry --destination orders --status pending --reason "..."`,
  ])
})

test('outbox status says that a ServiceUnavailable outage recovers automatically', () => {
  const busy = { seconds: 0, errorCode: 'ServiceUnavailable', error: 'try later' }

  expect(findProblems({ destinations: [{ ...healthyBacklog, paused: busy }] })).toEqual([
    expect.stringMatching(
      /the next attempt is now\n.*\nIt recovers automatically: the relays keep retrying and will deliver the events once the destination accepts them$/,
    ),
  ])
})

test('outbox status reports failed events and those they block as one problem with a retry command', () => {
  const failed = {
    ...cause,
    failed: true,
    errorCode: 'Unknown',
    error: 'gave up after 10 charged attempts',
    behind: 200,
  }

  expect(findProblems({ causes: [failed] })).toEqual([
    `failed problem: Unknown at "orders"
- event ${id} failed 3 hours ago, and 200 later events with the same ordering key are waiting behind it
- the destination accepted other events during this time
- last error: gave up after 10 charged attempts
Action required: fix the problem that causes the destination to reject these events. Then retry the failed events
outbox retry --id ${id} --destination orders --status failed --reason "..."`,
  ])
  expect(findProblems({ causes: [{ ...failed, events: 12, behind: 0 }] })).toEqual([
    expect.stringMatching(/12 events failed, the first 3 hours ago[^]*--status failed --error Unknown --reason "..."$/),
  ])
})

describe.each(['InternalError', 'InternalFailure', 'InternalException', 'ServiceUnavailable'])(
  'for the AWS server error %s, outbox status first suggests a retry of',
  (errorCode) => {
    const paused = { seconds: 1, errorCode, error: 'no' }

    test.each<[string, Partial<DeliveryState>]>([
      ['failed events', { causes: [{ ...cause, errorCode, failed: true, error: 'gave up after 10' }] }],
      ['overdue events', { causes: [{ ...cause, errorCode }], contrasts: othersAccepted(errorCode) }],
      [
        'the backlog of an outage',
        { causes: [{ ...cause, errorCode }], destinations: [{ ...healthyBacklog, paused }] },
      ],
    ])('%s', (_, state) => {
      expect(findProblems(state)).toEqual([
        expect.stringMatching(
          /Action required: this is an AWS server error .* temporary, so first retry .*\noutbox retry /,
        ),
      ])
    })
  },
)

test('outbox status reports failed and pending events with the same error as one problem', () => {
  const pending = { ...cause, errorCode: 'InternalError', events: 4, behind: 6 }
  const causes = [pending, { ...pending, failed: true, error: 'gave up after 10', events: 3 }]

  expect(findProblems({ causes })).toEqual([
    expect.stringMatching(/3 events failed.* 4 more are still being retried, and 12 later events/),
  ])

  const destinations = [{ ...healthyBacklog, paused: { seconds: 1, errorCode: 'InternalError', error: 'no' } }]
  expect(findProblems({ causes, destinations })).toEqual([
    expect.stringMatching(
      /19 events are waiting[^]*3 of the events have failed[^]*--status failed --error InternalError/,
    ),
  ])
  expect(
    findProblems({ causes: [...causes, { ...cause, failed: true, errorCode: 'TooLarge' }], destinations }),
  ).toHaveLength(2)
})

test('outbox status dates a failure by its own time if older events are still being retried', () => {
  const pending = { ...cause, errorCode: 'InternalError', oldestMs: nowMs - 9 * HOUR_MS }
  const failed = { ...pending, failed: true, oldestMs: nowMs - 3 * HOUR_MS }

  expect(findProblems({ causes: [pending, failed] })).toEqual([
    expect.stringContaining(`event ${id} failed 3 hours ago`),
  ])
})

test('outbox status reports a rejected event that has been due for 2 minutes but not for 50 seconds', () => {
  const refused = { ...cause, errorCode: 'AccessDenied', error: 'no', oldestMs: nowMs - 120_000 }

  expect(findProblems({ causes: [refused] })).toEqual([
    `overdue problem: AccessDenied at "orders"
- event ${id} is waiting for a retry, due for 2 minutes
- last error: no
Action required: grant the permission named in the error, using the relay's role or the destination's policy. Then retry the events
outbox retry --id ${id} --destination orders --status pending --reason "..."`,
  ])
  expect(findProblems({ causes: [{ ...refused, oldestMs: nowMs - 50_000 }] })).toEqual([])
})

test('outbox status attributes a backlog to the relay if the last run ended an hour ago', () => {
  const causes = [{ ...cause, events: 7, oldestMs: nowMs - 180_000 }]

  expect(findProblems({ causes, life: { relay: buildPass(HOUR_MS), cleanup: buildPass(0) } })).toEqual([
    `relay problem: the last relay run ended 60 minutes ago, and the relay has no heartbeat
- 7 events are waiting, the oldest for 3 minutes
Action required: check the relay's schedule, throttles and log on Lambda, or check that outbox run is running`,
  ])
})

test('outbox status attributes a backlog to the relay if recent runs did not finish', () => {
  const causes = [{ ...cause, events: 7, oldestMs: nowMs - 180_000 }]

  expect(
    findProblems({
      causes,
      life: { relay: { ...buildPass(180_000, 20_000), lastUnfinishedMs: nowMs - 170_000 }, cleanup: buildPass(0) },
    }),
  ).toEqual([
    `relay problem: the last relay run ended 3 minutes ago, and later runs did not finish
- 7 events are waiting, the oldest for 3 minutes
Action required: check the relay's log for errors, timeouts and out-of-memory crashes. If database calls time out, check the database's CPU, capacity and locks`,
  ])
})

const diagnoseUnconfigured = (destination: string): string[] =>
  findProblems({
    destinations: [healthyBacklog, { ...healthyBacklog, destination, configured: false, due: 1 }],
    causes: [{ ...cause, destination }],
  })

test('outbox status suggests outbox reroute for a misspelled destination', () => {
  expect(diagnoseUnconfigured('ordres')).toEqual([
    expect.stringMatching(/\noutbox reroute --destination ordres --to orders --reason "..."$/),
  ])
})

test('outbox status suggests configuring an unknown destination if no configured name is similar', () => {
  expect(diagnoseUnconfigured('warehouse')).toEqual([
    expect.stringMatching(/Action required: add it to the configuration and deploy$/),
  ])
})

test("outbox status shows a shrinking backlog's delivery rate, write rate and time to drain", () => {
  // The backlog clears in 4,000 / (1,200 - 800) = 10 minutes.
  expect(
    findProblems({ causes: [{ ...cause, events: 4000 }], traffic: traffic(800, 1200), alarmAgeSeconds: 86_400 }),
  ).toEqual([
    `overdue problem: events are late at "orders"
- 4000 events are waiting, the oldest for 3 hours
- 1200 events are delivered per minute, and 800 are written
It recovers automatically: the backlog will clear in about 10 minutes`,
  ])
})

describe('in outbox status, a backlog that is too large to count exactly', () => {
  const deepBacklog = { ...healthyBacklog, due: 2_000_000, ageSeconds: 10_800 }
  const sample = { ...cause, events: 50_000, behind: 7000 }
  const rejected = { ...sample, errorCode: 'AccessDenied' }

  test('is reported with a lower bound for its time to drain', () => {
    const state = {
      nowMs,
      destinations: [deepBacklog],
      causes: [sample],
      traffic: traffic(0, 3000),
      alarmAgeSeconds: 86_400,
    }

    // 2,000,000 events at 3,000 per minute take about 11 hours.
    expect(findProblems(state).join()).toContain('the backlog is shrinking and will take at least 11 hours to clear')
    expect(
      formatTimeToDrain(findSlowestThroughput(computeDestinationThroughputs(state as unknown as DeliveryState))),
    ).toBe('at least 11 hours')
  })

  test('has its time to drain estimated from the total, not a sample, if the total is known', () => {
    const text = findProblems({
      destinations: [{ ...deepBacklog, due: 900_000 }],
      causes: [sample],
      traffic: traffic(0, 3000),
    }).join()

    // The sample has 50,000 + 7,000 events. All 900,000 take 5 hours at 3,000 per minute.
    expect(text).toMatch(/at least 57000 events are waiting.*will clear in about 5 hours/s)
  })

  test.each<[string, Partial<DeliveryState>]>([
    ['late events', { causes: [sample] }],
    ['a stopped relay', { causes: [sample], life: { relay: buildPass(HOUR_MS), cleanup: buildPass(0) } }],
    ['rejections that delay others', { causes: [sample, rejected], traffic: traffic(0, 0) }],
    ['failures', { causes: [rejected, { ...rejected, failed: true }] }],
    [
      'an outage',
      { causes: [{ ...rejected, failed: true }], destinations: [{ ...deepBacklog, paused: accessDenied }] },
    ],
    ['a poison event', { causes: [{ ...sample, suspected: true }] }],
  ])('is reported with "at least" before each count for %s', (_, state) => {
    const text = findProblems({ destinations: [deepBacklog], ...state }).join()

    expect(text).toMatch(/at least \d+000 /)
    expect(text).not.toMatch(/(?<!at least) \d+000 /)
  })
})

test.each([
  ['"blocked" if only those events are waiting', [], traffic(1200, 800), 'blocked'],
  [
    '"blocked" if all other events are on time',
    [{ ...cause, events: 3, oldestMs: nowMs }],
    traffic(800, 1200),
    'blocked',
  ],
  [
    'estimated from the other events if they are late too',
    [{ ...cause, events: 4000 }],
    traffic(800, 1200),
    '10 minutes',
  ],
])('with events stuck behind a failed event, the time to drain is %s', (_, otherCauses, traffic, expected) => {
  const causes = [{ ...cause, failed: true, behind: 2000 }, ...otherCauses]
  const destinations = [{ ...healthyBacklog, due: 2000 + (otherCauses[0]?.events ?? 0), ageSeconds: 3600 }]
  const throughputs = computeDestinationThroughputs({
    nowMs,
    destinations,
    causes,
    traffic,
  } as unknown as DeliveryState)

  expect(formatTimeToDrain(findSlowestThroughput([{ written: 5, delivered: 5, secondsLeft: 0 }, ...throughputs]))).toBe(
    expected,
  )
})

const session = {
  kind: 'session',
  name: '4711',
  user: 'ann',
  application: 'psql',
  seconds: 10_800,
  transactions: 9,
} as const
const fewKeys = [{ ...cause, events: 8, behind: 4000, orderingKey: 'tenant-1' }]
const manyKeys = { ...cause, events: 100, behind: 4000, keysBehind: 100, orderingKey: 'tenant-1' }
const rejected = { ...cause, errorCode: 'Unknown', events: 5 }

test.each<[string, Partial<DeliveryState>, RegExp]>([
  ['checking again if no relay has measured its load', {}, /run outbox status again/],
  [
    'raising requestsInFlight if fast requests are at the concurrency limit',
    { loads: buildLoads({ busyPercent: 95 }) },
    /requestsInFlight to 24 if it can handle more load$/,
  ],
  [
    'doubling requestsInFlight if deliveries only match writes at the concurrency limit',
    { loads: buildLoads({ busyPercent: 95 }), traffic: traffic(960, 960) },
    /requestsInFlight to 16/,
  ],
  [
    'more relays if requestsInFlight is already at its maximum',
    { loads: buildLoads({ busyPercent: 95, requestsInFlight: 64 }) },
    /run more relays/,
  ],
  [
    'more CPU if both the CPU and the concurrency limit are saturated',
    { loads: buildLoads({ busyPercent: 95, cpuPercent: 97 }) },
    /give the relay more CPU/,
  ],
  [
    'waiting before it suggests more relays if the backlog will clear in 30 seconds',
    { loads: buildLoads({}), traffic: traffic(0, 8000) },
    /: wait for the backlog to clear.* If the backlog returns, run more relays/,
  ],
  [
    'more relays if requests are slow but below the concurrency limit',
    { loads: buildLoads({ requestMs: 2000 }) },
    /run more relays/,
  ],
  [
    'checking again if the load measurement predates the backlog',
    { loads: buildLoads({}, 70_000), causes: [{ ...cause, oldestMs: nowMs - 65_000 }] },
    /run outbox status again/,
  ],
  [
    'ending a long-running transaction if the relay has spare concurrency',
    { loads: buildLoads({}), horizonHolders: [session] },
    /end the transaction/,
  ],
  [
    "raising the destination's quota if requests are throttled",
    { loads: buildLoads({ throttledRequests: 9 }) },
    /increase the destination's rate limit or quota$/,
  ],
  [
    'more ordering keys if there are only as many keys as concurrent requests',
    { loads: buildLoads({ busyPercent: 95 }), causes: fewKeys },
    /more granular ordering keys/,
  ],
  [
    'more ordering keys if one key has most of the events',
    { loads: buildLoads({}), causes: [{ ...manyKeys, keysBehind: 1 }] },
    /more granular ordering keys/,
  ],
  [
    'more relays if the backlog spans many keys, despite a hot key elsewhere',
    { loads: buildLoads({}), causes: [manyKeys] },
    /run more relays/,
  ],
  [
    "checking the relays' configuration if they deliver nothing to the destination",
    { traffic: traffic(1200, 0) },
    /have this destination in their configuration/,
  ],
  [
    'fixing the error if failing requests cause backoffs',
    { loads: buildLoads({ failingPercent: 18 }), causes: [{ ...cause, events: 4000 }, rejected] },
    /fix the cause of the error/,
  ],
])('for a backlog, outbox status suggests %s', (_, state, advice) => {
  const problems = findProblems({ causes: [{ ...cause, events: 4000 }], traffic: traffic(1200, 800), ...state })

  expect(problems.map((problem) => /^Action required: .*/m.exec(problem)?.[0])).toEqual([expect.stringMatching(advice)])
})

describe('for an overdue backlog behind one key, outbox status', () => {
  const backlog = { ...cause, events: 1, behind: 999, keysBehind: 1, orderingKey: 'tenant-1' }
  const drainAt = (perMinute: number) => ({ causes: [backlog], loads: buildLoads({}), traffic: traffic(0, perMinute) })

  test('suggests waiting if it will clear within a minute', () => {
    expect(findProblems(drainAt(1200))).toEqual([
      expect.stringMatching(/clear in about 50 seconds[^]*Action required: wait for the backlog to clear.*$/),
    ])
  })

  test('suggests more ordering keys if it will take a minute', () => {
    expect(findProblems(drainAt(1000))).toEqual([expect.stringMatching(/granular ordering keys.*\nRisk: /)])
  })
})

describe('in outbox status, a backlog with only a few ordering keys', () => {
  const backlog = { ...cause, events: 5, behind: 4000, keysBehind: 1, orderingKey: 'tenant-1' }
  const slowDatabase = /- the database is slow: .* \d+ ms per claim\nAction required: check the database's CPU.*$/
  const slowDestination = /- the destination is slow: [^]*Action required: find out why the destination is slow/
  const hotKey = /- the database is keeping up.*\nAction required: use more granular ordering keys/
  const unclear = /can also cause this\nAction required: first check the database's CPU/

  interface Run {
    readonly claims: number
    readonly claimed?: number
    readonly seconds?: number
    readonly endedAgoMs?: number
    /** Null if the run sent no requests. */
    readonly load?: Partial<RequestLoad> | null
  }

  function buildState({ claims, claimed = 900, seconds = 75, endedAgoMs = 0, load = {} }: Run): Partial<DeliveryState> {
    const loads = (load && buildLoads(load, endedAgoMs)) ?? []
    const loadEntries = loads.flatMap((measurement) => loadTotals(measurement.destination, measurement.load))
    const totals = { claims, claimed, ...Object.fromEntries(loadEntries) }
    const atMs = nowMs - endedAgoMs
    const relay = { ...buildPass(0), ended: { beganMs: atMs - 1000 * seconds, atMs, version: '1.0.0', totals } }
    return { causes: [backlog], traffic: traffic(1200, 800), loads, life: { relay, cleanup: buildPass(0) } }
  }

  // The figures in the first four rows were recorded on the local stack with added latency.
  test.each<[string, Run, RegExp]>([
    [
      'a slow database if database calls take 1.5 s',
      { claims: 28, claimed: 5500, load: { requestMs: 10 } },
      slowDatabase,
    ],
    ['no single cause if database calls take 0.5 s', { claims: 76, claimed: 14_500, load: { requestMs: 4 } }, unclear],
    [
      'a slow destination if requests take 1.5 s',
      { claims: 345, claimed: 1060, load: { requestMs: 1529 } },
      slowDestination,
    ],
    [
      'a hot key if the database and destination are fast',
      { claims: 579, claimed: 1000, load: { requestMs: 112 } },
      hotKey,
    ],
    [
      'a slow destination if 7 s requests delay the claims',
      { claims: 10, claimed: 50, load: { requestMs: 7000 } },
      slowDestination,
    ],
    [
      'no single cause if the relay made few but full claims',
      { claims: 10, claimed: 5000, load: { requestMs: 75 } },
      unclear,
    ],
    ['no single cause if requests are at the concurrency limit', { claims: 25, load: { busyPercent: 95 } }, unclear],
    ["no single cause if the relay's CPU is busy", { claims: 25, load: { cpuPercent: 95 } }, unclear],
    ['no single cause if requests are failing', { claims: 25, load: { failingPercent: 18 } }, unclear],
    [
      'throttling if the destination throttled requests',
      { claims: 25, load: { throttledRequests: 9 } },
      /it throttled 9 recent requests/,
    ],
    ['no single cause if the last relay run was idle', { claims: 80, claimed: 0, load: null }, unclear],
    ['no single cause if the last relay run lasted only 17 s', { claims: 3, claimed: 10, seconds: 17 }, unclear],
    ['no single cause if the last relay run made no claims', { claims: 0, claimed: 0, load: null }, unclear],
    ['no single cause if a slow run predates the backlog', { claims: 25, endedAgoMs: 4 * HOUR_MS }, unclear],
    ['no single cause if a fast run predates the backlog', { claims: 579, endedAgoMs: 4 * HOUR_MS }, unclear],
  ])('is attributed to %s', (_, run, expected) => {
    expect(findProblems(buildState(run))).toEqual([expect.stringMatching(expected)])
  })

  test.each([0, 1200])(
    'is attributed to a slow database if nothing is delivered at %i writes per minute',
    (written) => {
      const state = { ...buildState({ claims: 4, load: null }), traffic: traffic(written, 0) }

      expect(findProblems(state)).toEqual([expect.stringMatching(slowDatabase)])
    },
  )

  test('is attributed to a long-running transaction that slows down the database', () => {
    const state = { ...buildState({ claims: 25 }), horizonHolders: [session] }

    expect(findProblems(state)).toEqual([
      expect.stringContaining('a long-running transaction is slowing down the relay'),
    ])
  })

  test('is still attributed to a hot key a minute after the last relay run', () => {
    const state = { ...buildState({ claims: 579 }), nowMs: nowMs + 60_000 }

    expect(findProblems(state)).toEqual([expect.stringMatching(hotKey)])
  })

  test('is no longer reported once it has drained, even after a slow run', () => {
    expect(findProblems({ ...buildState({ claims: 25 }), causes: [] })).toEqual([])
  })
})

test('outbox status still suggests raising requestsInFlight if a few events are also being rejected', () => {
  const state = { causes: [{ ...cause, events: 4000 }, rejected], traffic: traffic(1200, 800) }

  expect(findProblems({ ...state, loads: buildLoads({ busyPercent: 95, failingPercent: 1 }) })).toEqual([
    expect.stringContaining('requestsInFlight'),
    expect.stringContaining('Unknown'),
  ])
})

test.each([
  ['Webhook302', 'https://example.com', /final address/],
  ['Webhook400', 'https://example.com', /signing secret/],
  ['Webhook401', 'https://example.com', /same secret/],
  ['Webhook404', 'https://example.com', /url/],
  ['Webhook503', 'https://example.com', /restore the endpoint/],
  ['WebhookTimeout', 'https://example.com', /requestTimeoutMs/],
  ['WebhookUnavailable', 'https://example.com', /is running/],
  ['KafkaUnavailable', 'kafka://b1:9092/orders', /tls and auth/],
  ['RabbitMQUnavailable', 'amqps://broker#orders', /is running/],
  ['RabbitMQAccessRefused', 'amqps://broker#orders', /write permission/],
  ['AccessDenied', 'https://sqs.eu-central-1.amazonaws.com/111122223333/orders', /grant sqs:SendMessage/],
  ['AuthorizationError', 'arn:aws:sns:eu-central-1:111122223333:orders', /grant sns:Publish/],
  ['AccessDeniedException', 'arn:aws:events:eu-central-1:111122223333:event-bus/orders', /grant events:PutEvents/],
  ['TimeoutError', 'arn:aws:sns:eu-central-1:111122223333:orders', /restore the destination/],
  ['DebeziumFeedUnavailable', 'debezium:orders', /restore the destination/],
])(
  'outbox status attributes %s to the whole destination only if no other events are being accepted',
  (errorCode, target, wholeDestination) => {
    const causes = [{ ...rejected, errorCode, typeRange: ['Paid', 'Paid'] } as const]
    const report = (paused: Backlog['paused'], contrasts: Contrast[]): string =>
      findProblems({ destinations: [{ ...healthyBacklog, target, paused }], causes, contrasts }).join()
    const backoff = { seconds: 1, errorCode, error: 'no' }
    const traits = [{ name: 'eventType', value: 'Paid' }] as const

    const longAgo = othersAccepted(errorCode, { traits, lastAcceptedMs: nowMs - 120_000 })
    for (const contrasts of [[], longAgo, othersAccepted(errorCode, { isInterleaved: false })]) {
      expect(report(backoff, contrasts)).toMatch(wholeDestination)
      expect(report(backoff, contrasts)).not.toMatch(/Paid|these events/)
    }
    for (const paused of [null, backoff]) {
      expect(report(paused, othersAccepted(errorCode))).not.toMatch(wholeDestination)
      expect(report(paused, othersAccepted(errorCode, { traits, alike: 2 }))).toMatch(
        /type Paid, unlike 48 of the last 50[^]*these events/,
      )
    }
  },
)

test('outbox status attributes a backlog to the database server if the server is read-only', () => {
  const causes = [{ ...cause, events: 4000 }]

  expect(findProblems({ causes, traffic: traffic(1200, 800), readOnly: true })).toEqual([
    expect.stringMatching(/^relay problem: this server is a replica or is read-only[^]*its disk is not full$/),
  ])
})

test('outbox status suggests checking for a full disk if a backlog has had no deliveries for a minute', () => {
  const causes = [{ ...cause, events: 4000 }]

  expect(findProblems({ causes, traffic: traffic(1200, 0), loads: buildLoads({}) })).toEqual([
    expect.stringMatching(/nothing was delivered in the last minute\n.* disk is not full$/),
  ])
})

test('outbox status reports no problem for a read-only database server without a backlog', () => {
  expect(findProblems({ readOnly: true })).toEqual([])
})

test('outbox status adds --schema to a suggested command if the schema is not the default', () => {
  const [problem] = findProblems({ destinations: [{ ...healthyBacklog, paused: accessDenied }] }, 'billing')

  expect(problem).toContain('outbox retry --destination orders --status pending --reason "..." --schema billing')
})

test.each([
  ['https://sqs.eu-central-1.amazonaws.com/111122223333/orders', 'sqs:SendMessage'],
  ['arn:aws:sns:eu-central-1:111122223333:orders', 'sns:Publish'],
  ['arn:aws:events:eu-central-1:111122223333:event-bus/orders', 'events:PutEvents'],
])('the advice for AccessDenied at %s names the permission %s', (target, permission) => {
  const advice = `grant ${permission} to the relay's role`

  expect(findProblems({ destinations: [{ ...healthyBacklog, target, paused: accessDenied }] }).join()).toContain(advice)
  for (const failed of [false, true]) {
    expect(
      findProblems({
        destinations: [{ ...healthyBacklog, target }],
        causes: [{ ...cause, failed, errorCode: 'AccessDenied' }],
      }).join(),
    ).toContain(advice)
  }
})

test('outbox status names the oldest transaction or replication slot that blocks vacuuming', () => {
  const slot = {
    kind: 'replication-slot',
    name: 'dr',
    user: null,
    application: null,
    seconds: null,
    transactions: 200_000,
  } as const

  expect(findProblems({ horizonHolders: [session, slot] })).toEqual([
    'horizon problem: a long-running transaction is slowing down the relay\n- session 4711 (user "ann", application "psql", open for 3 hours), ' +
      'the oldest of 2, is preventing the removal of dead rows from the queue\n- if it has written events, it also blocks all other writers that use the same ' +
      'ordering keys\nAction required: ask its owner to end the transaction, or ask a database administrator to terminate the session with ' +
      'pg_terminate_backend (PostgreSQL) or KILL (MySQL)',
  ])
  expect(findProblems({ horizonHolders: [slot] })[0]).toMatch(
    /replication slot "dr" \(200000 transactions old\)[^]*drop the slot/,
  )
})

test("outbox status names the backlog's only ordering key even if most recent events had another key", () => {
  const causes = [{ ...cause, orderingKey: 'tenant-1', behind: 1500 }]

  expect(findProblems({ causes, traffic: traffic(300, 100) })).toEqual([
    expect.stringContaining('ordering key, such as "tenant-1"'),
  ])
})

test('outbox status reports a problem after 10 relay restarts but not after 9', () => {
  expect(findProblems({ scaling: { helpers: 0, restarts: 9 } })).toEqual([])
  expect(findProblems({ scaling: { helpers: 0, restarts: 10 } })).toEqual([
    expect.stringMatching(/^relay problem: the relay was restarted 10 times [^]*check the relay's log/),
  ])
})

describe('in outbox status, a backlog that is older than the alarm threshold', () => {
  const unavailable = { seconds: 30, errorCode: 'ServiceUnavailable', error: 'try later' }
  const waiting = { ...cause, events: 40, oldestMs: nowMs - 300_000 }

  test.each<[string, Partial<DeliveryState>]>([
    ['its destination is down', { destinations: [{ ...healthyBacklog, paused: unavailable }], causes: [waiting] }],
    ['its events are being rejected', { causes: [{ ...waiting, errorCode: 'InternalError' }] }],
    ['its events are being throttled', { causes: [{ ...waiting, errorCode: 'Throttling' }] }],
    ['it is shrinking', { causes: [waiting], traffic: traffic(0, 100) }],
    ['it has stalled', { causes: [waiting] }],
    [
      'its first event was just retried',
      { destinations: [{ ...healthyBacklog, ageSeconds: 300 }], causes: [{ ...cause, behind: 39, oldestMs: nowMs }] },
    ],
  ])('changes from "recovers automatically" to "Action required" when %s', (_, state) => {
    for (const alarmAgeSeconds of [null, 299]) {
      expect(findProblems({ ...state, alarmAgeSeconds })).toEqual([expect.stringContaining('\nAction required: ')])
    }
    expect(findProblems({ ...state, alarmAgeSeconds: 301 })).toEqual([
      expect.stringContaining('\nIt recovers automatically: '),
    ])
  })

  test('is reported after 20 s if the threshold is 15 s', () => {
    const causes = [{ ...cause, oldestMs: nowMs - 20_000 }]

    expect(findProblems({ causes })).toEqual([])
    expect(findProblems({ causes, alarmAgeSeconds: 15 })).toEqual([expect.stringContaining('Action required')])
  })
})

test('outbox status suggests outbox discard for a TooLarge event that can never be sent', () => {
  const tooLarge: Cause = { ...cause, failed: true, errorCode: 'TooLarge', error: '300 KB', behind: 2 }

  expect(findProblems({ causes: [tooLarge] })).toEqual([
    expect.stringMatching(/Action required: a retry cannot succeed.*\noutbox discard --id/),
  ])
})

test("outbox status suggests raising the endpoint's size limit and retrying after Webhook413", () => {
  const tooLarge: Cause = { ...cause, failed: true, errorCode: 'TooLarge', error: '300 KB', behind: 2 }

  expect(findProblems({ causes: [{ ...tooLarge, errorCode: 'Webhook413' }] })).toEqual([
    expect.stringMatching(/Action required: raise the endpoint's request size limit.*\noutbox retry --id/),
  ])
})

test.each([
  ['PayloadTooLarge', 'takes 262144 (the default of SNS) in one message', /MaximumMessageSize.*maxBytes/],
  [
    'TooLarge',
    'the bus takes 1000 (the setting maxBytes of the destination): store',
    /raise the destination's maxBytes/,
  ],
  ['TooLarge', 'the broker takes 1000 (its setting max_message_size)', /raise the broker's/],
  [
    'InvalidParameterValue',
    'Reason: Message must be shorter than 262144 bytes.',
    /raise the MaximumMessageSize attribute/,
  ],
  ['InvalidParameter', 'Invalid parameter: Message too long', /raise the MaximumMessageSize attribute/],
  [
    'AccessDenied',
    'denied because no VPC endpoint policy allows the sqs:sendmessage action',
    /allow .* VPC endpoint policy/,
  ],
  ['AccessDenied', 'denied because no identity-based policy allows the sqs:sendmessage action', /grant the permission/],
])('outbox status names the limit or policy to change for %s with the message "%s"', (errorCode, error, advice) => {
  const [problem] = findProblems({ causes: [{ ...cause, failed: true, errorCode, error }] })

  expect(/Action required: [^]*/.exec(problem!)?.[0]).toMatch(advice)
  expect(problem).toContain('\noutbox retry ')
})

test('outbox status suggests a discard that spares the oversized events that a higher limit would allow', () => {
  const oversized = {
    ...cause,
    failed: true,
    events: 5,
    errorCode: 'TooLarge',
    error: '(the limit of a Kafka destination)',
  }

  expect(findProblems({ causes: [oversized, { ...oversized, errorCode: 'KafkaRecordTooLarge' }] })).toEqual([
    expect.stringContaining("outbox discard --destination orders --status failed --error '=TooLarge'"),
    expect.stringContaining('outbox retry'),
  ])
})

test.each([
  ['arn:aws:sns:eu-central-1:111122223333:orders', 'NotFound', 'pause'],
  ['amqps://broker#orders', 'RabbitMQExchangeNotFound', 'pause'],
  ['https://sqs.eu-central-1.amazonaws.com/111122223333/orders', 'QueueDoesNotExist', 'retry'],
])('the advice for the missing destination %s (%s) suggests outbox %s', (target, errorCode, command) => {
  for (const paused of [null, { seconds: 1, errorCode, error: 'no' }]) {
    const problems = findProblems({
      destinations: [{ ...healthyBacklog, target, paused }],
      causes: [{ ...cause, errorCode }],
    })
    expect(problems).toEqual([expect.stringMatching(`replay the events[^]*\noutbox ${command} `)])
  }
})

test('outbox status still suggests a retry for a failed event whose error message was erased', () => {
  const failed: Cause = { ...cause, failed: true, errorCode: 'Unknown', error: '[erased]' }

  expect(findProblems({ causes: [failed] })).toEqual([
    expect.stringMatching(/retry the failed events\noutbox retry --id/),
  ])
})

test.each([
  ['grows', 1200],
  ['drains', 0],
])('a rate-limited backlog that %s gets advice to raise maxPerSecond instead of adding relays', (_, written) => {
  const state = {
    causes: [{ ...cause, events: 4000 }],
    traffic: traffic(written, 540),
    loads: buildLoads({}),
  }
  const diagnoseWithLimit = (maxPerSecond: number): string =>
    findProblems({ ...state, paces: [{ destination: 'orders', maxPerSecond, rejectsAll: false }] }).join()

  expect(diagnoseWithLimit(10)).toMatch(
    /its maxPerSecond of 10 limits the combined rate of all relays\n.*raise the destination's maxPerSecond/,
  )
  expect(diagnoseWithLimit(1000)).toMatch(/run more relays/)
})

test("outbox status reports a backlog caused by maxPerSecond only above the alarm's age threshold", () => {
  const state = { causes: [{ ...cause, events: 4000 }], traffic: traffic(1200, 540), loads: buildLoads({}) }
  const findWithLimits = (maxPerSecond: number, seconds: number): readonly string[] =>
    findProblems({
      ...state,
      paces: [{ destination: 'orders', maxPerSecond, rejectsAll: false }],
      alarmAges: [{ destination: 'orders', seconds }],
    })

  expect(findWithLimits(10, 86_400)).toEqual([])
  expect(findWithLimits(10, 3600)).toEqual([expect.stringContaining('Action required')])
  expect(findWithLimits(1000, 86_400)).toEqual([expect.stringContaining('Action required')])
})

test('outbox status warns that later events overtake unrouted events only if those have ordering keys', () => {
  const destinations = [{ ...healthyBacklog, destination: '', configured: false }]
  const unrouted = (keyRange: Cause['keyRange']): string =>
    findProblems({ destinations, causes: [{ ...cause, destination: '', keyRange }] }).join()

  expect(unrouted(['', 'k'])).toContain('later events with the same ordering key are delivered first')
  expect(unrouted(['', ''])).not.toContain('delivered first')
})

describe('a backlog after a ten-minute pause', () => {
  interface Scenario {
    readonly resumedSecondsAgo: number
    /** The current rates per minute. */
    readonly written: number
    readonly delivered: number
    /** The deliveries in each recent minute, oldest first. */
    readonly minutes: readonly number[]
    /** Defaults to the age of an event from the start of the pause. */
    readonly ageSeconds?: number
    readonly after?: 'pause' | 'outage'
    readonly state?: Partial<DeliveryState>
  }

  function findProblemsAfterResume(scenario: Scenario): string[] {
    const { resumedSecondsAgo, written, delivered, minutes, ageSeconds = 600 + resumedSecondsAgo, state } = scenario
    const { after = 'pause' } = scenario
    const atMs = nowMs - 1000 * resumedSecondsAgo
    const rates = traffic(written, delivered)

    return findProblems({
      destinations: [{ ...healthyBacklog, due: 3000, ageSeconds }],
      causes: [{ ...cause, events: 3000, oldestMs: nowMs - 1000 * ageSeconds }],
      recoveries: [{ destination: 'orders', after, atMs, stoppedAtMs: atMs - 600_000, earlierErrorCodes: ['Old'] }],
      traffic: { ...rates, destinations: [{ ...rates.destinations[0]!, deliveredByMinute: minutes }] },
      ...state,
    })
  }

  const idle = { written: 300, delivered: 0, minutes: [0, 0, 0] }
  const draining = { written: 300, delivered: 600, minutes: [600, 600, 600] }
  const drain = { schedule: { profile: 'drain', tickSeconds: 300 } } as const
  const onDemand = {
    schedule: { profile: 'on-demand', tickSeconds: 86_400 },
    life: { relay: buildPass(HOUR_MS), cleanup: buildPass(HOUR_MS) },
  } as const

  test('has no estimate until it has been delivering for ten seconds', () => {
    expect(findProblemsAfterResume({ resumedSecondsAgo: 1, written: 1500, delivered: 600, minutes: [100] })).toEqual([
      `overdue problem: "orders" is catching up after a pause
- 3000 events are waiting, the oldest for 10 minutes
- it was resumed 1 second ago
It recovers automatically: check again in a minute for an estimate of when the backlog will clear`,
    ])
  })

  const rejectedWith = (errorCode: string): Partial<DeliveryState> => ({
    causes: [
      { ...cause, events: 2800, oldestMs: nowMs - 800_000 },
      { ...cause, events: 150, behind: 50, errorCode, oldestMs: nowMs - 800_000 },
    ],
  })

  test('includes the events that were last rejected before an outage ended', () => {
    const scenario = { ...draining, after: 'outage', resumedSecondsAgo: 200, state: rejectedWith('Old') } as const

    // 3,000 / (600 - 300) is 10 minutes.
    expect(findProblemsAfterResume(scenario)).toEqual([
      `overdue problem: "orders" is catching up after an outage
- 3000 events are waiting, the oldest for 13 minutes
- delivery restarted 3 minutes ago
- 600 events are delivered per minute, and 300 are written
It recovers automatically: the backlog will clear in about 10 minutes`,
    ])
  })

  test('does not hide an error that has occurred since the resume', () => {
    expect(findProblemsAfterResume({ ...idle, resumedSecondsAgo: 5, state: rejectedWith('New') })).toEqual([
      expect.stringContaining('is catching up after a pause\n- 2800 events'),
      expect.stringMatching(/New at "orders"[^]*Action required/),
    ])
  })

  test('is not explained by timings from before the recovery', () => {
    const loads = buildLoads({ requestMs: 4867, busyPercent: 100 }, 60_000)

    const [problem] = findProblemsAfterResume({ ...draining, written: 900, resumedSecondsAgo: 61, state: { loads } })

    expect(problem).toContain('the bottleneck has not been measured yet')
  })

  test.each<[string, Scenario]>([
    ['nothing has been delivered in the first seconds', { ...idle, resumedSecondsAgo: 5 }],
    ['it is shrinking', { ...draining, resumedSecondsAgo: 200 }],
    [
      'the relay is at its limit',
      { ...draining, resumedSecondsAgo: 200, state: { loads: buildLoads({ cpuPercent: 99 }) } },
    ],
    ['the rate dips between two runs', { ...draining, delivered: 60, resumedSecondsAgo: 200 }],
    ['only events from after the resume remain', { ...draining, resumedSecondsAgo: 400, ageSeconds: 100 }],
    ['the next scheduled run is not due yet', { ...idle, resumedSecondsAgo: 200, state: drain }],
    [
      'the scheduled run has just begun',
      { written: 300, delivered: 60, minutes: [0, 0, 10], resumedSecondsAgo: 200, state: drain },
    ],
    ['the monitor has yet to invoke the relay', { ...idle, resumedSecondsAgo: 100, state: onDemand }],
    [
      'most events have one type',
      {
        ...draining,
        resumedSecondsAgo: 200,
        state: { floods: [{ destination: 'orders', eventType: 'Paid', percent: 99 }] },
      },
    ],
  ])('is catching up, with no other advice, if %s', (_, scenario) => {
    expect(findProblemsAfterResume(scenario)).toEqual([
      expect.stringMatching(
        /^.* is catching up after a pause\n.* are waiting.*\n- it was resumed.*\n(.* per minute.*\n)?It recovers automatically: .*$/,
      ),
    ])
  })

  test.each<[string, Scenario, string]>([
    ['nothing is delivered for a minute', { ...idle, resumedSecondsAgo: 61 }, 'none has sent anything'],
    ['deliveries stop', { ...idle, minutes: [600, 600, 0], resumedSecondsAgo: 200 }, 'none has sent anything'],
    ['it grows', { ...draining, written: 900, resumedSecondsAgo: 61 }, 'is growing'],
    [
      'it grows during a scheduled run',
      { ...draining, written: 900, resumedSecondsAgo: 200, state: drain },
      'is growing',
    ],
    ['it is steady', { ...draining, written: 590, resumedSecondsAgo: 200 }, 'events are late'],
    ['it comes from a later burst', { ...draining, resumedSecondsAgo: 3600, ageSeconds: 100 }, 'events are late'],
    ['the scheduled run delivers nothing', { ...idle, resumedSecondsAgo: 500, state: drain }, 'none has sent anything'],
    [
      'nothing invokes the relay',
      { ...idle, resumedSecondsAgo: 300, state: onDemand },
      'nothing has invoked the relay',
    ],
  ])('requires action if %s', (_, scenario, text) => {
    const [problem] = findProblemsAfterResume(scenario)

    expect(problem).toContain(text)
    expect(problem).toContain('Action required')
  })
})

test.each([
  ['slow', null, 200],
  ['down', accessDenied, 0],
])(
  "a %s destination without a delivery in ten seconds has the last minute's rate only if it's up",
  (_, paused, rate) => {
    const rates = traffic(0, 0)
    const state = {
      nowMs,
      causes: [],
      destinations: [{ ...healthyBacklog, due: 50, ageSeconds: 20, paused }],
      traffic: { ...rates, destinations: [{ ...rates.destinations[0]!, deliveredByMinute: [200] }] },
    } as Partial<DeliveryState> as DeliveryState

    expect(computeDestinationThroughputs(state)).toMatchObject([{ delivered: rate }])
  },
)
