// Measures the rate at which a webhook with `maxPerSecond` receives a backlog from two relays.
import { createServer } from 'node:http'
import { withTools, type RunTools } from '../../scripts/support/cleanup.js'
import { waitFor } from '../../scripts/support/poll.js'
import { listen } from '../../scripts/support/ports.js'
import type { EngineName } from '../../src/store/shared/engine-name.js'
import { countPeakInWindow } from '../../test/support/load/statistics.js'
import { DESTINATION, buildSeriesSql } from '../../test/support/load/workload.js'
import { startRelayProcesses } from '../support/relay-processes.js'
import { startRigStack } from '../../test/support/load/stack.js'
import type { Result, Suite } from '../support/suite.js'

const MAX_PER_SECOND = 20
const ENGINES = [
  ['postgres', 'PostgreSQL'],
  ['mysql', 'MySQL'],
] as const

export const suite: Suite = async (context) => {
  const results: Result[] = []
  for (const [engine, name] of ENGINES) {
    const arrivalsMs = await withTools(`pace, ${name}`, (tools) => receive(engine, context.size(600), tools))
    const mean = (1000 * (arrivalsMs.length - 1)) / (arrivalsMs.at(-1)! - arrivalsMs[0]!)
    const setting = `${name}, two relays with maxPerSecond ${MAX_PER_SECOND}`
    results.push(
      {
        measure: `${setting}: the busiest second`,
        unit: 'events',
        value: countPeakInWindow(arrivalsMs, 1000),
        target: { atMost: 26 },
        isGuarantee: true,
      },
      { measure: `${setting}: the mean`, unit: 'events/s', value: mean, target: { atLeast: 16 } },
    )
  }
  return results
}

/** Returns the times at which the requests arrived. */
async function receive(engine: EngineName, events: number, tools: RunTools): Promise<readonly number[]> {
  const arrivalsMs: number[] = []
  const server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
    arrivalsMs.push(performance.now())
    request.resume().on('end', () => response.writeHead(204).end())
  })
  const url = await listen(server, tools)

  const bench = await startRigStack(tools, { relays: 0, engine })
  const sql = await bench.stack.databaseServer.open(bench.stack.description.database)
  tools.atEnd(() => sql.close())

  const destination = { type: 'webhook', url, maxPerSecond: MAX_PER_SECOND } as const
  await startRelayProcesses({ bench, sql, name: DESTINATION, destination, relays: 2 }, tools)

  await sql.query(
    `INSERT INTO outbox.events (event_type, payload) SELECT 'OrderCreated', '{}' FROM ${buildSeriesSql(engine, events)}`,
  )
  await waitFor('the delivery of the backlog', { seconds: 60 + events }, () => arrivalsMs.length >= events)
  return arrivalsMs
}
