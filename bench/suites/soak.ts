// Sends a million events, half on each engine, through a deployment that scales out while its relays crash and its calls fail.
import { setTimeout as pause } from 'node:timers/promises'
import type { PlainSql } from '../../src/local/server/contract.js'
import type { EngineName } from '../../src/store/shared/engine-name.js'
import { startDeployment } from '../support/deployment.js'
import { LedgerSink, type Reaction } from '../support/ledger-sink.js'
import { engineTitles } from '../support/outboxes.js'
import { type BenchTools, withTools } from '../support/run.js'
import { until } from '../support/stack.js'
import type { Result, Suite } from '../support/suite.js'

const KEYS = 2000
const EVENTS_PER_CRASH = 100_000
/** The share of requests and database calls that meets each kind of fault. */
const FAULT_RATE = 0.002

export const suite: Suite = async ({ size }) => [
  ...(await withTools('soak', (tools) => soak(tools, 'postgres', size(500_000)))),
  ...(await withTools('soak', (tools) => soak(tools, 'mysql', size(500_000)))),
]

async function soak(tools: BenchTools, engine: EngineName, events: number): Promise<readonly Result[]> {
  const sink = new LedgerSink(events, KEYS)
  const { stack, database, write, logged, killRelay } = await startDeployment(tools, sink, { engine })
  let crashes = 0
  sink.react = (): Reaction => {
    if (sink.arrived > (crashes + 0.5) * Math.min(events, EVENTS_PER_CRASH)) {
      crashes += 1
      // The sender is nearly always a helper, and only the scheduled relay is restarted.
      if (crashes % 2 === 1) killRelay()
      return 'crash'
    }
    if (Math.random() < FAULT_RATE) return 'throttle'
    return Math.random() < FAULT_RATE ? 'drop-reply' : 'accept'
  }
  stack.faults.set({
    rules: (['throttle', 'drop-reply', 'reset'] as const).flatMap((kind) => [
      { service: 'rds-data', rate: FAULT_RATE, fault: { kind } },
      { service: 'lambda', rate: 0.03, fault: { kind } },
    ]),
  })

  const ended = new AbortController()
  const unrelated = writeUnrelated(database, ended.signal)
  try {
    await write(0, events)
    await until('an empty queue', 3600, async () => {
      await pause(2000)
      const pending = "SELECT 1 FROM outbox.queue WHERE event_type = 'OrderCreated' AND failed_at IS NULL LIMIT 1"
      return (await database.query(pending)).length === 0
    })
  } finally {
    ended.abort()
  }
  const { writes, failures } = await unrelated
  tools.say(`${engine}: ${crashes} crashes, ${writes} unrelated writes`)
  const name = `soak of ${events} events on ${engineTitles[engine]}`
  const target = { atMost: 0 }
  return [
    { measure: `${name}: lost`, unit: 'events', value: events - sink.arrived, target },
    { measure: `${name}: out of order`, unit: 'events', value: sink.outOfOrder, target },
    { measure: `${name}: unrelated writes failed`, unit: 'writes', value: failures, target },
    { measure: `${name}: helpers started`, unit: 'helpers', value: logged('helper-started'), target: { atLeast: 1 } },
    { measure: `${name}: relays restarted`, unit: 'restarts', value: logged('relay-restarted'), target: { atLeast: 1 } },
  ]
}

/** Writes events with keys that nobody else uses, as another service would. */
async function writeUnrelated(database: PlainSql, stop: AbortSignal): Promise<{ writes: number; failures: number }> {
  const counts = { writes: 0, failures: 0 }
  while (!stop.aborted) {
    counts.writes += 1
    await database
      .query(`INSERT INTO outbox.events (event_type, ordering_key, payload) VALUES ('Unrelated', 'own-${counts.writes}', '{}')`)
      .catch(() => (counts.failures += 1))
    await pause(100)
  }
  return counts
}
