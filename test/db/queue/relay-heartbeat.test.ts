import { beforeEach, expect, test } from 'vitest'
import type { SqlDatabase } from '../../../src/core/ports/index.js'
import { readDeliveryState } from '../../../src/operations/diagnostics/delivery-state.js'
import { diagnose } from '../../../src/operations/diagnostics/diagnose.js'
import { recordSchedule, type RelaySchedule } from '../../../src/store/meta/schedule.js'
import { delivered, startQueueRig } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('heartbeat')

beforeEach(() => rig.clear(['a', 'b'], [{ eventType: '*', to: ['a', 'b'] }]))

const continuous = { profile: 'continuous', tickSeconds: 60 }
const drain = { profile: 'drain', tickSeconds: 600 }
const onDemand = { profile: 'on-demand', tickSeconds: 86_400 }
/** Each run consists of the seconds since it started and, if it has ended, its duration. */
const buildPasses = (lastStartSecondsAgo: number, intervalSeconds: number, durationSeconds?: number) =>
  Array.from({ length: 10 }, (_, index) => [lastStartSecondsAgo + index * intervalSeconds, durationSeconds] as const)

async function diagnoseRelay(
  schedule: RelaySchedule | null,
  heartbeats: readonly (readonly [number, number?])[],
  waitedSeconds: number,
) {
  const ago = (seconds: number) =>
    `${rig.engine === 'mysql' ? 'UTC_TIMESTAMP(3)' : 'now()'} - INTERVAL '${seconds}' SECOND`
  const rows = heartbeats.map(([startSecondsAgo, durationSeconds], index) => {
    const end = durationSeconds === undefined ? 'NULL, NULL' : `${ago(startSecondsAgo - durationSeconds)}, '{}'`
    return `('${index}', 'relay', '1.0.0', ${ago(startSecondsAgo)}, ${end})`
  })

  await rig.query(`INSERT INTO outbox.passes (id, kind, version, started_at, ended_at, totals) VALUES ${rows.join()}`)
  await recordSchedule(rig.executor, 'outbox', schedule)
  await rig.write('E')
  await rig.query(`UPDATE outbox.queue SET due_at = ${ago(waitedSeconds)}`)

  const state = await readDeliveryState(rig.executor as SqlDatabase, 'outbox')
  const diagnostics = diagnose({ ...state, horizonHolders: [] })
  return diagnostics.map((diagnostic) => ('needsRing' in diagnostic ? 'needs a ring' : diagnostic.cause))
}

test.each([
  [
    'no problem if the relay misses one scheduled run while no events are late',
    continuous,
    buildPasses(200, 60, 75),
    0,
    [],
  ],
  [
    'a stopped relay if it misses one scheduled run while events are late',
    continuous,
    buildPasses(140, 60, 75),
    65,
    ['relay-not-running'],
  ],
  [
    'a stopped relay if it misses a run while events are late and no schedule is recorded',
    null,
    buildPasses(140, 75, 75),
    65,
    ['relay-not-running'],
  ],
  ['a stopped relay if it misses three scheduled runs', continuous, buildPasses(350, 60, 75), 0, ['relay-not-running']],
  [
    'a stopped relay if it stops again soon after a long outage',
    continuous,
    [[350, 75], ...buildPasses(9000, 60, 75)],
    0,
    ['relay-not-running'],
  ],
  [
    'no problem if the relay has just started after a long outage',
    continuous,
    [[20], [3500], ...buildPasses(3600, 60, 75)],
    0,
    [],
  ],
  [
    'a failing relay if its recent runs were killed',
    continuous,
    [[20], [80], [160], ...buildPasses(220, 60, 75)],
    140,
    ['relay-failing'],
  ],
  ['a failing relay if no run has ever finished', continuous, buildPasses(20, 60), 0, ['relay-failing']],
  ['no problem for a relay process with long runs', continuous, [[500], ...buildPasses(1340, 840, 840)], 0, []],
  [
    'no problem during the first long run of a restarted process',
    continuous,
    [[500], [530, 20], ...buildPasses(1370, 840, 840)],
    0,
    [],
  ],
  ['no problem between scheduled runs after a burst of invocations', drain, buildPasses(400, 1, 1), 390, []],
  [
    'a stopped relay if it misses a scheduled run after a burst of invocations',
    drain,
    buildPasses(1300, 1, 1),
    1250,
    ['relay-not-running'],
  ],
  [
    'no problem if the daily run of an idle on-demand relay is an hour late',
    onDemand,
    buildPasses(90_000, 60, 1),
    0,
    [],
  ],
  [
    'a stopped relay and cleanup if an on-demand relay misses its daily run',
    onDemand,
    buildPasses(94_000, 60, 1),
    0,
    ['relay-not-running', 'cleanup-not-running'],
  ],
  [
    'no problem if an event has waited only 150 seconds for an on-demand relay',
    onDemand,
    buildPasses(40_000, 60, 1),
    150,
    [],
  ],
  [
    'that an on-demand relay needs to be invoked for a late event',
    onDemand,
    buildPasses(40_000, 60, 1),
    310,
    ['needs a ring'],
  ],
  [
    'a late backlog if an event is late even though the on-demand relay is being invoked',
    onDemand,
    buildPasses(100, 60, 1),
    310,
    ['backlog-late', 'backlog-late'],
  ],
  [
    'a failing relay if its on-demand runs were killed',
    onDemand,
    [[20], [200], [300], ...buildPasses(40_000, 60, 1)],
    310,
    ['relay-failing'],
  ],
] as const)('outbox status reports %s', async (_, schedule, heartbeats, waitedSeconds, causes) => {
  expect(await diagnoseRelay(schedule, heartbeats, waitedSeconds)).toEqual(causes)
})

const holdLease = () => rig.claim('a')
const deliver = async () => rig.settle('a', await rig.claim('a'), delivered)
const loseLease = () => rig.claim('a', { leaseMs: 1 })

test.each([
  ['no relay problem if a long run holds a lease', drain, [[200], ...buildPasses(800, 600, 1)], holdLease, []],
  [
    'no relay problem if a long run has just delivered an event',
    drain,
    [[200], ...buildPasses(800, 600, 1)],
    deliver,
    [],
  ],
  [
    'no relay problem if a long run after an outage holds a lease',
    continuous,
    [[500], ...buildPasses(9000, 60, 75)],
    holdLease,
    [],
  ],
  [
    'a failing relay if its lease has expired',
    drain,
    [[200], ...buildPasses(800, 600, 1)],
    loseLease,
    ['relay-failing'],
  ],
] as const)('outbox status reports %s while events are late', async (_, schedule, heartbeats, work, causes) => {
  await rig.write('E')
  await work()

  expect((await diagnoseRelay(schedule, heartbeats, 3000)).filter((cause) => cause.startsWith('relay'))).toEqual(causes)
})
