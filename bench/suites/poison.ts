// Measures how long other events wait while one event crashes every relay that sends it, with the default settings and schedule.
import { setTimeout as pause } from 'node:timers/promises'
import { resolveTuning } from '../../src/config/relay-tuning.js'
import { startDeployment } from '../support/deployment.js'
import { percentile } from '../support/figures.js'
import { LedgerSink } from '../../test/rigs/ledger/sink.js'
import { until } from '../support/stack.js'
import type { Result, Suite, SuiteContext } from '../support/suite.js'

/** The service commits five events four times a second. */
const BATCH = 5
const INTERVAL_MS = 250
const POISON = 2 * BATCH

export const suite: Suite = (context) => measurePoison(context, POISON + BATCH * context.size(720))

async function measurePoison(context: SuiteContext, events: number): Promise<readonly Result[]> {
  // Each event has its own key, because those behind the poison event are meant to wait.
  const sink = new LedgerSink(events, events)
  sink.react = (request) => (request.includes(`event#${POISON}\\"`) ? 'crash' : 'accept')
  const { database, write, logged } = await startDeployment(context, sink)
  const suspected = new Set<string>()
  const noteSuspects = async (): Promise<void> => {
    const rows = await database.query<{ key: string }>('SELECT ordering_key AS key FROM outbox.queue WHERE suspect')
    for (const { key } of rows) suspected.add(key)
  }

  const writtenAtMs = new Float64Array(events)
  for (let first = 0; first < events; first += BATCH) {
    writtenAtMs.fill(performance.now(), first, first + BATCH)
    await Promise.all([write(first, BATCH), noteSuspects(), pause(INTERVAL_MS)])
  }
  await until('the delivery of all other events', 900, () => noteSuspects().then(() => sink.arrived === events - 1))

  const others: number[] = []
  const leasedWithIt: number[] = []
  writtenAtMs.forEach((atMs, number) => {
    const waits = suspected.has(`key-${number}`) ? leasedWithIt : others
    if (number !== POISON) waits.push((sink.arrivedAtMs[number]! - atMs) / 1000)
  })
  context.say(`${logged('relay-restarted')} restarts`)
  const target = { atMost: resolveTuning({}).leaseSeconds + 10 }
  return [
    { measure: 'p90 wait of other events beside a poison event', unit: 's', value: percentile(others, 0.9), target },
    { measure: 'longest wait of those events', unit: 's', value: percentile(others, 1) },
    { measure: `p90 wait of the ${leasedWithIt.length} events leased with it`, unit: 's', value: percentile(leasedWithIt, 0.9) },
  ]
}
