// Measures the CPU time that each additional event adds to an SQS request, including its claim and settlement. The
// simulator's `stream` scenario uses the result as EVENT_CPU_MS.
import { setTimeout as pause } from 'node:timers/promises'
import { percentile } from '../../test/support/load/statistics.js'
import { startHandlers } from '../support/handlers.js'
import type { Suite, SuiteContext } from '../support/suite.js'

const PASS_SECONDS = 10
/** Lets the relay finish before the next commit so that both batch sizes require the same number of calls. */
const PAUSE_MS = 150
const FULL_REQUEST = 10

/** Runs the relay while each transaction writes `size` events. Returns the CPU time and event count per call. */
type Pass = (size: number) => Promise<{ readonly cpuUs: number; readonly events: number }>

async function startPasses(context: SuiteContext): Promise<Pass> {
  const { write, startRelay, countCalls } = await startHandlers(context)
  const relay = await startRelay('outbox', { OUTBOX_PROFILE: 'continuous', OUTBOX_PASS_SECONDS: String(PASS_SECONDS) })

  const writeForOnePass = async (size: number): Promise<void> => {
    const endMs = performance.now() + PASS_SECONDS * 1000
    while (performance.now() < endMs) {
      await Promise.all([write('outbox', size), pause(PAUSE_MS)])
    }
  }

  return async (size) => {
    const before = await countCalls()
    const [{ cpuUs, delivered }] = await Promise.all([relay(), writeForOnePass(size)])
    const calls = (await countCalls()) - before
    return { cpuUs: cpuUs / calls, events: delivered / calls }
  }
}

export const suite: Suite = async (context) => {
  // The difference is small compared with the cost of a call. To reduce noise, run two relays concurrently under the
  // same load and then swap their batch sizes.
  const [runFirstRelay, runSecondRelay] = [await startPasses(context), await startPasses(context)]

  const compare = async (): Promise<{ readonly eventUs: number; readonly callUs: number }> => {
    const [small1, full1] = await Promise.all([runFirstRelay(1), runSecondRelay(FULL_REQUEST)])
    const [small2, full2] = await Promise.all([runSecondRelay(1), runFirstRelay(FULL_REQUEST)])
    const getIncrease = (field: 'cpuUs' | 'events'): number =>
      full1[field] + full2[field] - small1[field] - small2[field]
    return { eventUs: getIncrease('cpuUs') / getIncrease('events'), callUs: (small1.cpuUs + small2.cpuUs) / 2 }
  }

  // Exclude the runs in which V8 compiles the code.
  for (let warmUp = 0; warmUp < 2; warmUp++) {
    await compare()
  }

  const [events, calls]: [number[], number[]] = [[], []]
  while (events.length < 4 * context.rounds) {
    const { eventUs, callUs } = await compare()
    context.say(`an event: ${eventUs.toFixed(0)} µs, a call: ${callUs.toFixed(0)} µs`)
    events.push(eventUs)
    calls.push(callUs)
  }

  const baseline = { name: 'a call', value: percentile(calls, 0.5) }
  return [
    {
      measure: "the relay's CPU time for one more event in a request",
      unit: 'µs',
      value: percentile(events, 0.5),
      baseline,
    },
  ]
}
