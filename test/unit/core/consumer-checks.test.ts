import { expect, test } from 'vitest'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { SqlError } from '../../../src/core/model/errors.js'
import { checkConsumers } from '../../../src/core/optional/consumer-checks.js'
import { inspectConsumers } from '../../../src/core/optional/consumer-scan.js'
import type { ConsumerPosition, ConsumerStore, MissedEventsPage } from '../../../src/core/ports/index.js'
import { RecordingTelemetry } from '../../support/telemetry/recording-telemetry.js'

const MINUTE_MS = 60_000
const DAY_MS = 86_400_000

/** Consumers that are `lagMs` behind. Each page takes `pageMs` and covers `pageSpanMs` of receipts. */
function setUpMonitor({ names = ['stock'], lagMs = 3 * DAY_MS, pageMs = 4000, pageSpanMs = MINUTE_MS } = {}) {
  const state = {
    nowMs: lagMs,
    positions: [] as readonly ConsumerPosition[],
    searched: [] as string[],
    page: {} as Partial<MissedEventsPage>,
    failure: undefined as Error | undefined,
    moveFailure: undefined as Error | undefined,
    random: 0,
  }
  const clock = { nowMs: () => state.nowMs, epochMs: () => state.nowMs, sleep: () => Promise.resolve() }
  const consumers = names.map((name) => ({ name, types: [{ eventType: 'Placed', sinceMs: 0 }] }))

  const store: ConsumerStore = {
    readConsumerDeclaration: () => Promise.resolve({ installation: null, afterSeconds: 0, consumers, removed: [] }),
    readConsumerScan: () => Promise.resolve({ positions: state.positions, nowMs: state.nowMs }),
    moveConsumerScan: (positions) =>
      state.moveFailure === undefined
        ? Promise.resolve(void (state.positions = positions))
        : Promise.reject(state.moveFailure),
    findMissedEvents({ consumer, fromMs, untilMs }, options) {
      state.searched.push(consumer.name)
      const remainingMs = options!.deadline!.remainingMs()
      state.nowMs += Math.min(pageMs, remainingMs)
      if (state.failure !== undefined || pageMs > remainingMs) {
        return Promise.reject(state.failure ?? new SqlError('ambiguous', 'no response', { errorName: 'Timeout' }))
      }

      const nextMs = Math.min(fromMs + pageSpanMs, untilMs)
      const page = { events: 0, groups: [], isPartial: nextMs < untilMs, isNameUnknown: false, isReadOnly: false }
      return Promise.resolve({ ...page, nextMs, ...state.page })
    },
  }

  /** Runs the monitor and waits for the next minute. */
  async function run(watched = names): Promise<RecordingTelemetry> {
    const startMs = state.nowMs
    const telemetry = new RecordingTelemetry()
    const random = { next: () => state.random }
    await checkConsumers({
      store,
      consumers: watched,
      telemetry,
      clock,
      random,
      deadline: deadlineAfter(clock, 55_000),
    })
    state.nowMs = startMs + MINUTE_MS
    return telemetry
  }
  return { state, run, inspect: () => inspectConsumers(store, clock, { deadline: deadlineAfter(clock, 60_000) }) }
}

test('the monitor makes no call without the setting', async () => {
  const telemetry = new RecordingTelemetry()

  await checkConsumers({ store: {}, consumers: [], telemetry } as never)

  expect(telemetry.metrics).toEqual([])
})

test('consumers take turns reading the pages that fit in 15 seconds', async () => {
  const { state, run } = setUpMonitor({ names: ['a', 'b', 'c'], pageMs: 2000 })
  state.random = 0.5

  await run()

  expect(state.searched.join('')).toBe('bcabcab')
})

test('a consumer that gets no turn keeps its position and emits no metric', async () => {
  const { state, run } = setUpMonitor({ names: ['a', 'b'], lagMs: 10 * MINUTE_MS, pageMs: 10_000 })
  await run()
  state.random = 0.5

  const telemetry = await run()

  expect(telemetry.metrics).toMatchObject([{ consumer: 'b', value: 0 }])
  expect(state.positions).toMatchObject([
    { consumer: 'b', atMs: MINUTE_MS },
    { consumer: 'a', atMs: MINUTE_MS },
  ])
})

test.each([
  // Three pages fit in a run, and a minute passes between runs.
  ['is catching up', { pageSpanMs: 21_000 }, 0],
  ['is falling further behind', { pageSpanMs: 19_000 }, 1],
  ['is falling behind by less than a day', { pageSpanMs: 19_000, lagMs: DAY_MS / 2 }, 0],
  ['never finishes a page in time', { pageMs: 20_000 }, 1],
])('if a scan %s (%j), the metric is %d', async (_, options, expected) => {
  const { run } = setUpMonitor(options)
  await run()

  const telemetry = await run()

  expect(telemetry.metrics).toMatchObject([{ name: 'MissedEvents', value: expected }])
  expect(telemetry.logged('consumer-unchecked')).toMatchObject(expected === 0 ? [] : [{ fault: 'behind' }])
})

test('an outage fails the run instead of counting as a missed event', async () => {
  const { state, run } = setUpMonitor()
  state.failure = new SqlError('not-executed', 'connection refused', { errorName: 'Refused' })

  await expect(run()).rejects.toBe(state.failure)
})

test('a read-only monitor checks the receipts without storing a position', async () => {
  const { state, run } = setUpMonitor({ lagMs: 2 * MINUTE_MS })
  state.page = { isReadOnly: true }

  const telemetry = await run()

  expect(telemetry.metrics).toMatchObject([{ value: 0 }])
  expect(state.positions).toEqual([])
})

test('a missing privilege to store the position counts as one event instead of failing the run', async () => {
  const { state, run } = setUpMonitor({ lagMs: MINUTE_MS })
  state.moveFailure = new SqlError('permanent', 'permission denied', { errorName: 'Denied', sqlState: '42501' })

  const telemetry = await run()

  expect(telemetry.metrics).toMatchObject([{ value: 1 }])
  expect(telemetry.logged('consumer-unchecked')).toMatchObject([{ fault: 'unreadable' }])
})

test.each([
  [500, 'abab'],
  [5000, 'ab'],
])('status reads pages of %d ms for two seconds, and at least one per consumer', async (pageMs, searched) => {
  const { state, inspect } = setUpMonitor({ names: ['a', 'b'], lagMs: 10 * MINUTE_MS, pageMs })

  expect(await inspect()).toMatchObject([{ isPartial: true }, { isPartial: true }])
  expect(state.searched.join('')).toBe(searched)
})
