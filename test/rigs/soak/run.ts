// Writes events at a steady rate for a long time and checks what arrives. See docs/contributing/chaos.md.
import { loadavg } from 'node:os'
import { setTimeout as pause } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { runScript, type ScriptResult } from '../../../scripts/support/script.js'
import { percentile } from '../../support/load/statistics.js'
import type { RunTools } from '../../../scripts/support/cleanup.js'
import { waitOrWarn } from '../../../scripts/support/poll.js'
import { engineNames, holdSnapshot } from '../chaos/engine/sql.js'
import { oneOf, wholeNumber } from '../chaos/options.js'
import { judgeDeliveries, type Delivery } from '../../support/deliveries/judge.js'
import { DeliverySink } from '../../support/deliveries/sink.js'
import { runtimes, type Usage } from './runtimes.js'

const USAGE = `npm run soak -- [--engine postgres|mysql] [--rate 20] [--minutes 30] [--snapshot none|half|all]
                [--keys 1000] [--max-wait-seconds 5] [--runtime process|lambda]`

/** The service commits what is due this often, in one INSERT. */
const WRITE_INTERVAL_MS = 50
const MAX_ROWS_PER_INSERT = 1000
const SAMPLE_INTERVAL_MS = 5000
const DRAIN_SECONDS = 600
/** When the snapshot is taken and released, as fractions of the run. `half` also tests recovery. */
const SNAPSHOTS = { none: [Infinity, Infinity], half: [0.25, 0.75], all: [0, Infinity] } as const
const MAX_MEGABYTES = 200
/** Memory is flat if its median grows by less than this factor from the second third to the last third. */
const MAX_GROWTH = 1.1
/** In a shorter run, the heap and the pool may not have reached their working size after the first third. */
const MIN_MINUTES_FOR_GROWTH = 15

type SoakOptions = NonNullable<ReturnType<typeof readOptions>>

/** Returns undefined for `--help`. */
function readOptions() {
  const string = { type: 'string' } as const
  const texts = { engine: string, rate: string, minutes: string, snapshot: string, keys: string, runtime: string }
  const { values } = parseArgs({ options: { ...texts, 'max-wait-seconds': string, help: { type: 'boolean' } } })
  if (values.help === true) {
    return undefined
  }
  const runtime = oneOf('runtime', values.runtime, ['process', 'lambda'])
  return {
    engine: oneOf('engine', values.engine, engineNames),
    runtime,
    rate: wholeNumber('rate', values.rate, { min: 1, max: 10_000 }) ?? 20,
    minutes: wholeNumber('minutes', values.minutes, { min: 1, max: 1440 }) ?? 30,
    snapshot: oneOf('snapshot', values.snapshot, ['none', 'half', 'all']),
    keys: wholeNumber('keys', values.keys, { min: 1, max: 1_000_000 }) ?? 1000,
    maxWaitSeconds:
      wholeNumber('max-wait-seconds', values['max-wait-seconds'], { min: 0, max: 86_400 }) ??
      runtimes[runtime].maxWaitSeconds,
  }
}

async function soak(options: SoakOptions, tools: RunTools): Promise<ScriptResult> {
  const { engine, rate, minutes, keys, maxWaitSeconds } = options
  const events = rate * minutes * 60
  const sink = new DeliverySink(events, keys)
  const relays = await runtimes[options.runtime].start(engine, sink, tools)

  // Every fifth event has no key.
  const getKey = (number: number): string | null => (number % 5 === 4 ? null : `key-${number % keys}`)
  const committedAtMs = new Float64Array(events)
  const samples: Usage[] = []

  const [takeAt, releaseAt] = SNAPSHOTS[options.snapshot]
  let releaseSnapshot: (() => Promise<void>) | undefined
  let written = 0

  /** Returns the longest time from a commit to the arrival, or to now, among the events from this number on. */
  const oldestBacklogMs = (first: number): number => {
    const nowMs = performance.now()
    const ageMs = (atMs: number, index: number): number => (sink.arrivalOf(first + index)?.firstMs ?? nowMs) - atMs
    return Math.round(
      committedAtMs.subarray(first, written).reduce((most, atMs, index) => Math.max(most, ageMs(atMs, index)), 0),
    )
  }

  const write = async (): Promise<number> => {
    const startMs = performance.now()
    while (written < events) {
      const isHeld = written >= takeAt * events && written < releaseAt * events
      if (isHeld) {
        releaseSnapshot ??= await holdSnapshot(engine, relays.databaseUrl, tools)
      } else {
        releaseSnapshot = await releaseSnapshot?.().then(() => undefined)
      }

      await pause(WRITE_INTERVAL_MS)
      const due = Math.min(
        events,
        written + MAX_ROWS_PER_INSERT,
        Math.floor(((performance.now() - startMs) * rate) / 1000),
      )
      const rows: string[] = []
      for (let number = written; number < due; number++) {
        const key = getKey(number)
        rows.push(`('OrderCreated', ${key === null ? 'NULL' : `'${key}'`}, '["event#${number}"]')`)
      }
      if (rows.length === 0) {
        continue
      }

      await relays.database.query(`INSERT INTO outbox.events (event_type, ordering_key, payload) VALUES ${rows.join()}`)
      committedAtMs.fill(performance.now(), written, due)
      written = due
    }
    return Math.round((1000 * events) / (performance.now() - startMs))
  }

  const watch = async (): Promise<void> => {
    let reported = 0
    let reportedMs = performance.now()
    while (written < events) {
      await pause(SAMPLE_INTERVAL_MS)
      const usage = await relays.readUsage?.()
      if (usage !== undefined) {
        samples.push(usage)
      }
      if (performance.now() < reportedMs + 60_000) {
        continue
      }

      reportedMs += 60_000
      const backlog = `backlog ${Math.max(0, written - sink.arrived)}, oldest ${oldestBacklogMs(reported)} ms`
      const snapshotNote = releaseSnapshot === undefined ? '' : ', snapshot held'
      tools.say(
        `${engine}: ${written} written, ${backlog}, load ${loadavg()[0]?.toFixed(1)}${usage === undefined ? '' : `, ${usage.megabytes} MB`}${snapshotNote}`,
      )
      reported = written
    }
  }

  function* entries(): Generator<Delivery> {
    for (const [number, committedMs] of committedAtMs.entries()) {
      const limit = { committedMs, allowedMs: maxWaitSeconds * 1000 }
      yield { id: String(number), destination: 'queue', key: getKey(number), arrival: sink.arrivalOf(number), limit }
    }
  }

  const [writtenPerSecond] = await Promise.all([write(), watch()])
  await waitOrWarn('the last events', DRAIN_SECONDS, () => sink.arrived === events)
  await releaseSnapshot?.()

  const verdict = judgeDeliveries(entries(), { untilMs: performance.now() })
  const backlogMs = oldestBacklogMs(0)
  const usage = judgeUsage(samples, minutes)
  const figures = {
    ...verdict.figures,
    waitedTooLong: verdict.waits.waitedTooLong,
    oldestBacklogMs: backlogMs,
    ...usage.figures,
  }
  const violations = [
    ...(writtenPerSecond < 0.95 * rate ? [`the service could write only ${writtenPerSecond} events a second`] : []),
    ...(backlogMs > maxWaitSeconds * 1000
      ? [`the backlog was ${backlogMs} ms old (allowed: ${maxWaitSeconds * 1000})`]
      : []),
    ...usage.violations,
    ...relays.violations(),
    ...verdict.violations,
  ]
  return { lines: [JSON.stringify({ ...options, writtenPerSecond, ...figures })], violations }
}

function judgeUsage(samples: readonly Usage[], minutes: number): { figures: object; violations: string[] } {
  if (samples.length === 0) {
    return { figures: {}, violations: [] }
  }

  const third = samples.length / 3
  const memory = samples.map(({ megabytes }) => megabytes)
  const connections = samples.map((sample) => sample.connections)
  const [before, after] = [percentile(memory.slice(third, -third), 0.5), percentile(memory.slice(-third), 0.5)]
  const figures = {
    peakMegabytes: Math.max(...memory),
    medianMegabytes: [before, after],
    connections: Math.max(...connections),
  }

  const violations = figures.peakMegabytes < MAX_MEGABYTES ? [] : [`the relay used ${figures.peakMegabytes} MB`]
  if (minutes >= MIN_MINUTES_FOR_GROWTH) {
    if (after >= before * MAX_GROWTH) {
      violations.push(`the relay grew from ${before} MB in the second third to ${after} MB`)
    }
    const isLeaking = Math.min(...connections.slice(-third)) > Math.max(...connections.slice(0, third))
    if (isLeaking) {
      violations.push(`the relay's connections grew to ${figures.connections}`)
    }
  }
  return { figures, violations }
}

await runScript('soak', async (tools) => {
  const options = readOptions()
  return options === undefined ? { lines: [USAGE], violations: [] } : soak(options, tools)
})
