// Measures how fast a default deployment drains a burst, beside the single relay of the earlier release.
import { holdToCpuShare } from '../support/cpu-share.js'
import { startDeployment } from '../support/deployment.js'
import { startHandlers } from '../support/handlers.js'
import { LedgerSink } from '../../test/rigs/ledger/sink.js'
import { RELEASE } from '../support/outboxes.js'
import { formatNumber } from '../support/report.js'
import { withTools, type BenchTools } from '../support/run.js'
import { until } from '../support/stack.js'
import { interleave, ratePerSecond, type Suite } from '../support/suite.js'

const KEYS = 10_000

export const suite: Suite = async (context) => {
  const events = context.size(200_000)
  const { ours, released } = await interleave(context, {
    ours: () => withTools('burst', (tools) => measureBurst(events, tools)),
    released: () => withTools('burst', (tools) => sampleRelease(context.size(6000), tools)),
  })
  const measure = `a burst of ${formatNumber(events)} events, as deployed`
  return [{ measure, unit: 'events/s', value: ours, baseline: { name: RELEASE.name, value: released }, target: { atLeast: 10 } }]
}

/** Returns the events per second from the moment at which all are due. That includes the start of the helpers. */
async function measureBurst(events: number, tools: BenchTools): Promise<number> {
  const sink = new LedgerSink(events, KEYS)
  const { database, write, logged } = await startDeployment(tools, sink)
  await database.query("UPDATE outbox.destinations SET paused_until = now() + interval '1 day'")
  await write(0, events)
  await database.query('UPDATE outbox.destinations SET paused_until = now()')
  const rate = await ratePerSecond(events, () => until('the end of the burst', 1800, () => sink.arrived === events))
  tools.say(`${events} events, ${logged('helper-started')} helpers started, ${sink.judge().figures.outOfOrder} out of order`)
  return rate
}

/** One relay has a steady rate once it is warm, so a sample is enough. */
async function sampleRelease(events: number, tools: BenchTools): Promise<number> {
  const { write, startRelay } = await startHandlers(tools)
  const invoke = await startRelay('released')
  await write('released', events, KEYS)
  const { pid } = await invoke()
  await write('released', events, KEYS)
  holdToCpuShare(tools, (signal) => process.kill(pid, signal))
  return ratePerSecond(events, invoke)
}
