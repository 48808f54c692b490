// Compares the monitor, and each replay that status suggests, with a model. To run more seeds, set OUTBOX_MISSED_SEEDS.
import { randomUUID } from 'node:crypto'
import { expect, test } from 'vitest'
import { checkConsumers } from '../../../src/core/optional/consumer-checks.js'
import { countMissedEvents, inspectConsumers } from '../../../src/core/optional/consumer-scan.js'
import type { ConsumerStore, SqlExecutor } from '../../../src/core/ports/index.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { type ConsumerState, readConsumerStates } from '../../../src/operations/diagnostics/consumer-state.js'
import { diagnoseConsumers } from '../../../src/operations/diagnostics/consumers.js'
import type { DeliveryState } from '../../../src/operations/diagnostics/delivery-state.js'
import { applyAction, previewAction } from '../../../src/store/actions/actions.js'
import { createConsumerStore } from '../../../src/store/monitor/consumer-store.js'
import { readHeartbeats } from '../../../src/store/monitor/heartbeats.js'
import type { ActionFilter } from '../../../src/store/shared/engine-port.js'
import { createChaosRandom, type Random } from '../../rigs/chaos/random.js'
import { startQueueRig } from '../../support/database/queue-rig.js'
import { History } from '../../support/missed-events/history.js'
import type { ModelConsumer } from '../../support/missed-events/model.js'
import { RecordingTelemetry } from '../../support/telemetry/recording-telemetry.js'

const STEPS = 160
const firstSeed = Number(process.env['OUTBOX_SEED'] ?? 1)
const seeds = Array.from({ length: Number(process.env['OUTBOX_MISSED_SEEDS'] ?? 3) }, (_, index) => firstSeed + index)

const rig = await startQueueRig('missed_random')
const { executor } = rig
/** Keeps time limits from ending a scan on a busy machine. */
const stoppedClock = { ...systemClock, nowMs: () => 0 }

interface Run {
  readonly history: History
  readonly random: Random
  readonly pageRows: number
  readonly store: ConsumerStore
}

function createPagedStore(rows: number): ConsumerStore {
  const execute: SqlExecutor['execute'] = (statement, options) => {
    const { parameters = {} } = statement
    return executor.execute(
      'rows' in parameters ? { ...statement, parameters: { ...parameters, rows } } : statement,
      options,
    )
  }
  return createConsumerStore({ ...executor, execute }, 'outbox')
}

async function checkMonitor({ history, random, store }: Run): Promise<void> {
  for (const consumer of history.consumers.filter(({ starts }) => starts.size > 0)) {
    const telemetry = new RecordingTelemetry()
    const deadline = { remainingMs: () => 120_000 }
    await checkConsumers({ store, consumers: [consumer.name], telemetry, clock: stoppedClock, random, deadline })
    consumer.noteScan(history.now - history.missedAfter)

    // A record that's pruned after the scan has passed it isn't reported.
    const unrecorded = history.listMissed(consumer)
    const lostCount = unrecorded.filter((event) => consumer.mustReport(event)).length
    const isPartial = telemetry.logged('events-missed').some((fields) => fields['isPartial'] === true)
    expect(telemetry.sum('MissedEvents')).toBeLessThanOrEqual(unrecorded.length)
    expect(telemetry.sum('MissedEvents')).toBeGreaterThanOrEqual(isPartial ? Math.min(1, lostCount) : lostCount)
  }
}

async function repairConsumers(run: Run): Promise<void> {
  const { history, store } = run
  for (const { name } of history.consumers) {
    await history.deliver(name)
  }

  const life = await readHeartbeats(executor, 'outbox')
  for (const state of await readConsumerStates({ database: executor, schema: 'outbox', store }, stoppedClock)) {
    const consumer = history.consumers.find(({ name }) => name === state.consumer)!
    checkSkippedCounts(history, consumer, state)
    for (const { actions } of diagnoseConsumers({ consumers: [state], life } as unknown as DeliveryState)) {
      await checkRepair(run, consumer, actions[0]!.filter)
    }
  }
}

function checkSkippedCounts(history: History, consumer: ModelConsumer, { skipped, isPartial }: ConsumerState): void {
  for (const reason of ['discarded', 'early']) {
    const count = skipped!.find((group) => group.reason === reason)?.events ?? 0
    const unrecorded = history.listMissed(consumer).filter((event) => consumer.judge(event, history.now) === reason)
    const lostCount = unrecorded.filter((event) => consumer.mustReport(event)).length

    expect(count, reason).toBeLessThanOrEqual(unrecorded.length)
    expect(count, reason).toBeGreaterThanOrEqual(isPartial ? 0 : lostCount)
  }
}

async function checkRepair(run: Run, consumer: ModelConsumer, suggested: ActionFilter): Promise<void> {
  const { history, random } = run
  // To include events that another destination holds back, the runbook replaces --from with --destination.
  const destination = random.chance(0.25) ? consumer.source : undefined
  const filter = destination === undefined ? suggested : { ...suggested, fromMs: undefined, destination }
  const listIds = (...verdicts: string[]) =>
    [...history.events.values()]
      .filter((event) => verdicts.includes(consumer.judge(event, history.now, destination)))
      .map(({ id }) => id)
  const requiredIds = listIds('replay').filter((id) => consumer.mustReport(history.events.get(id)!))
  const allowedIds = listIds('replay', 'unsure')
  const appliedIds = new Set(consumer.appliedIds)

  const sentIds = await replay(run, { ...filter, to: consumer.name })

  const isDiscarded = (id: string) =>
    history.events
      .get(id)!
      .receipts.some((receipt) => receipt.destination === consumer.source && receipt.outcome === 'discarded')
  expect(
    sentIds.filter((id) => appliedIds.has(id)),
    'doubled effects',
  ).toEqual([])
  expect(sentIds.filter(isDiscarded), 'discarded events').toEqual([])
  expect(sentIds, 'eligible events, once, in the order of writing').toEqual(
    allowedIds.filter((id) => sentIds.includes(id)),
  )
  expect(
    requiredIds.filter((id) => !sentIds.includes(id)),
    'remaining misses',
  ).toEqual([])
}

/** Runs a dry run and then the replay, and returns the queued IDs in order. The consumer works between batches. */
async function replay({ history, random, pageRows }: Run, filter: ActionFilter & { to: string }): Promise<string[]> {
  const planned = { action: 'replay' as const, filter: { ...filter, replayId: randomUUID() } }
  const batch = { ...planned, maxRows: random.pick([5, 10_000]), actor: 'test', reason: 'test' }
  const paging = { pageRows: Math.max(pageRows, 20) }
  const preview = await previewAction(executor, 'outbox', planned, paging)

  const sentIds: string[] = []
  while ((await applyAction(executor, 'outbox', { ...batch, request: randomUUID() }, paging)) > 0) {
    const sql = 'SELECT event_id AS id FROM outbox.queue WHERE destination = $1 ORDER BY seq'
    const rows = await rig.query<{ id: string }>(sql, [filter.to])
    sentIds.push(...rows.map(({ id }) => id))
    await history.deliver(filter.to)
  }

  expect(sentIds, "the dry run's count").toHaveLength(preview.events)
  return sentIds
}

test.each(seeds)('missed events are reported and repaired as the model predicts (OUTBOX_SEED=%i)', async (seed) => {
  const random = createChaosRandom(seed)
  const history = new History(rig, random)
  const pageRows = [3, 12, 20_000][seed % 3]!
  const run = { history, random, pageRows, store: createPagedStore(pageRows) }
  await history.start()

  for (let step = 0; step < STEPS; step++) {
    await history.change()
    if (random.chance(0.15)) {
      await checkMonitor(run)
    }
    if (random.chance(0.04)) {
      await repairConsumers(run)
    }
  }

  // A final repair, followed by accepting the loss of the skipped events, clears the alarm.
  await history.passTicks(13)
  await repairConsumers(run)
  for (const consumer of history.consumers) {
    for (const { id } of history.listMissed(consumer)) {
      await history.record(consumer, id)
    }
  }
  const reports = await inspectConsumers(run.store, stoppedClock)
  expect(reports.filter((report) => countMissedEvents(report) > 0)).toEqual([])
})
