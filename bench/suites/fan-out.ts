// Measures the built relay by event size and destination count, with the CPU share of a 256 MB function.
import { readFileSync } from 'node:fs'
import { root } from '../../scripts/build.mjs'
import { withTools } from '../../scripts/support/cleanup.js'
import { limitCpuTime } from '../../test/support/load/cpu-share.js'
import { CALL_MS } from '../../test/support/load/workload.js'
import { forkRelay, NEVER } from '../support/handlers.js'
import { startMockQueues } from '../support/mock-queues.js'
import { buildOrderPayload } from '../support/order-payload.js'
import { startRigStack, type RigStack } from '../../test/support/load/stack.js'
import type { Result, Suite } from '../support/suite.js'

interface Load {
  readonly kB: number
  readonly queues: number
  /** The number of events per queue. */
  readonly events: number
  /** Whether each queue has different events. By default, every event goes to all queues. */
  readonly isSeparate?: boolean
  /** The number of events per queue that the relay delivers at full speed before the measurement. */
  readonly warmUp?: number
}

interface Measurement {
  readonly delivered: number
  readonly duplicates: number
  readonly seconds: number
  readonly peakRssMb: number
}

/** A relay must deliver each of these in its first run. */
const BURSTS: readonly Load[] = [
  { kB: 900, queues: 10, events: 10 },
  { kB: 100, queues: 30, events: 10 },
  { kB: 900, queues: 48, events: 2, isSeparate: true },
]
const BURST_SECONDS = 75

/** Each backlog outlasts its run. Large events also fill the claims, as they would after an outage. */
const BACKLOGS: readonly Load[] = [
  ...[1, 10, 50].flatMap((queues) => [
    { kB: 1, queues, events: 40_000 / queues, warmUp: 10_000 / queues },
    { kB: 100, queues, events: 1000, warmUp: 300 / queues },
    { kB: 900, queues, events: 150, warmUp: 50 / queues },
  ]),
  { kB: 4, queues: 1, events: 16_000, warmUp: 6000 },
  { kB: 16, queues: 1, events: 6000, warmUp: 3000 },
  // This is just below the size at which the relay reads and sends each event separately.
  { kB: 47, queues: 1, events: 2000, warmUp: 1000 },
]
const BACKLOG_SECONDS = 20

export const suite: Suite = async (context) => {
  const bench = await startRigStack(context, { relays: 0, periods: { monitor: NEVER, cleanup: NEVER } })
  bench.stack.faults.set({ rules: [{ service: 'rds-data', fault: { kind: 'latency', ms: CALL_MS } }] })

  const results: Result[] = []
  for (const load of [...BURSTS, ...BACKLOGS]) {
    const { kB, queues, events, isSeparate = false } = load
    const isBurst = BURSTS.includes(load)
    const name = `${isBurst ? events : 'a backlog of'} ${isSeparate ? 'separate ' : ''}${kB} kB events, fan-out ${queues}`

    const measured = await measure(bench, load, isBurst ? BURST_SECONDS : BACKLOG_SECONDS)
    const { delivered, duplicates, seconds, peakRssMb } = measured
    context.say(`${name}: ${JSON.stringify(measured)}`)

    if (isBurst) {
      results.push({ measure: name, unit: 'deliveries', value: delivered, target: { atLeast: events * queues } })
    }
    results.push(
      { measure: name, unit: 'deliveries per second', value: delivered / seconds },
      { measure: name, unit: 'duplicates', value: duplicates, target: { atMost: 0 }, isGuarantee: true },
      { measure: name, unit: 'MB peak RSS', value: peakRssMb, target: { atMost: 240 }, isGuarantee: true },
    )
  }
  return results
}

function measure({ stack, query }: RigStack, load: Load, passSeconds: number): Promise<Measurement> {
  const names = Array.from({ length: load.queues }, (_, index) => `queue${index}`)
  const routes = (load.isSeparate === true ? names.map((name) => [name]) : [names]).map((to, index) => ({
    eventType: `Type${index}`,
    to,
    skips: false,
  }))

  const payload = buildOrderPayload(1000 * load.kB)
  const write = (count: number): Promise<unknown> =>
    query(
      'INSERT INTO outbox.events (event_type, payload) SELECT type, $1 FROM generate_series(1, $2), unnest($3::text[]) AS type',
      [payload, count, routes.map(({ eventType }) => eventType)],
    )

  return withTools('fan-out', async (tools) => {
    await query('TRUNCATE outbox.events, outbox.queue, outbox.receipts, outbox.leases')
    await query('SELECT outbox.configure($1, $2)', [
      JSON.stringify(names.map((name) => ({ name }))),
      JSON.stringify(routes),
    ])

    const { environment, received } = await startMockQueues(tools, names)
    const { child, invoke } = await forkRelay(tools, root, stack, {
      ...environment,
      OUTBOX_INSTALLATION: 'local',
      OUTBOX_PASS_SECONDS: String(passSeconds),
    })

    if (load.warmUp !== undefined) {
      await write(load.warmUp)
      await invoke()
    }

    await write(load.events)
    const before = { delivered: new Set(received).size, atMs: performance.now() }
    limitCpuTime(tools, child)
    await invoke()

    const uniqueCount = new Set(received).size
    return {
      delivered: uniqueCount - before.delivered,
      duplicates: received.length - uniqueCount,
      seconds: (performance.now() - before.atMs) / 1000,
      // Avoid `maxRSS`, which starts at the size of the parent process.
      peakRssMb: Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, 'utf8'))?.[1]) / 1024,
    }
  })
}
