// Measures commit-to-sink latency at 20 events per second on a direct connection, and an idle relay's CPU usage.
import { readFileSync } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import { waitFor } from '../../scripts/support/poll.js'
import { PAYLOAD } from '../../test/support/load/workload.js'
import { loadPeers, createRelayContestant, type OpenContestant } from '../support/contestants.js'
import { percentile } from '../../test/support/load/statistics.js'
import { RELEASE, startOutboxes, type Query, type Schema } from '../support/outboxes.js'
import { interleave, type Suite } from '../support/suite.js'

const MEAN_GAP_MS = 50
const WARM_UP_MS = 500
const IDLE_MS = 3000

export const suite: Suite = async (context) => {
  const { graphileWorker } = await loadPeers()
  const options = { ...(await startOutboxes('postgres', context)), payload: PAYLOAD, keys: 0 }

  const idleCpu = (schema: Schema) => async (): Promise<number> => {
    const stop = await (await createRelayContestant(schema)(options)).start(() => undefined)
    await pause(WARM_UP_MS)

    const before = await readCpuMs(options.query)
    await pause(IDLE_MS)
    const usedMs = (await readCpuMs(options.query)) - before

    await stop()
    return (100 * usedMs) / IDLE_MS
  }

  const latency = (open: OpenContestant) => async (): Promise<number> => {
    const contestant = await open(options)
    const [committed, received]: [number[], number[]] = [[], []]
    const stop = await contestant.start((count) =>
      received.push(...Array.from({ length: count }, () => performance.now())),
    )
    await pause(WARM_UP_MS)

    while (committed.length < context.size(80)) {
      // Use random intervals so that writes don't synchronize with polling.
      await pause(2 * MEAN_GAP_MS * Math.random())
      await contestant.write(1)
      committed.push(performance.now())
    }

    await waitFor('all events have arrived', { seconds: 30 }, () => received.length >= committed.length)
    await stop()
    return percentile(
      committed.map((atMs, index) => received[index]! - atMs),
      0.5,
    )
  }

  const idle = await interleave(context, { ours: idleCpu('outbox'), released: idleCpu('released') })
  const p50 = await interleave(context, {
    ours: latency(createRelayContestant('outbox')),
    released: latency(createRelayContestant('released')),
    graphileWorker: latency(graphileWorker),
  })

  const common = { measure: 'direct, commit to sink at 20 events/s, p50', unit: 'ms', value: p50.ours }
  return [
    { ...common, baseline: { name: RELEASE.name, value: p50.released }, target: { atMost: 1.1 } },
    { ...common, baseline: { name: 'graphile-worker', value: p50.graphileWorker } },
    {
      measure: 'CPU of an idle relay and its database sessions',
      unit: '% of a core',
      value: idle.ours,
      baseline: { name: RELEASE.name, value: idle.released },
    },
  ]
}

/** Returns the CPU time of this process and of the database's other sessions. It needs Linux. */
async function readCpuMs(query: Query): Promise<number> {
  const sessions = await query<{ pid: number }>(`SELECT pid
    FROM pg_stat_activity
    WHERE backend_type = 'client backend'
      AND pid <> pg_backend_pid()`)
  const nanoseconds = sessions.reduce(
    (sum, { pid }) => sum + parseInt(readFileSync(`/proc/${pid}/schedstat`, 'utf8'), 10),
    0,
  )
  const { user, system } = process.cpuUsage()
  return nanoseconds / 1e6 + (user + system) / 1000
}
