// Counts the calls made by an idle relay and by a doorbell invocation. docs/reference/cost.md uses the results.
import { waitFor } from '../../scripts/support/poll.js'
import { ringEvent } from '../../src/core/model/invocation.js'
import { startRigStack } from '../../test/support/load/stack.js'
import type { Result, Suite } from '../support/suite.js'

const NEVER = 86_400
const unit = 'Data API calls'

export const suite: Suite = async (context) => {
  let callsAtSend = Promise.resolve(NaN)
  const bench = await startRigStack(context, {
    relays: 1,
    periods: { relay: NEVER, monitor: NEVER, cleanup: NEVER },
    config: { destinations: { queue: { type: 'sqs', create: {} } }, routes: [{ eventType: '*', to: 'queue' }] },
    onExchange: () => {
      callsAtSend = bench.dataApiCalls()
    },
  })

  let before = 0
  const countCalls = async (measure: string, invoke: () => Promise<unknown>): Promise<Result> => {
    before = await bench.dataApiCalls()
    await invoke()
    return { measure, unit, value: (await bench.dataApiCalls()) - before }
  }

  const hasEnded = async (): Promise<boolean> =>
    (await bench.query("SELECT 1 FROM outbox.passes WHERE kind = 'relay' AND ended_at IS NOT NULL")).length > 0

  const ring = async (): Promise<void> => {
    callsAtSend = Promise.resolve(NaN)
    await bench.query("INSERT INTO outbox.events (event_type, payload) VALUES ('OrderCreated', '{}')")
    await bench.stack.invoke('relay', ringEvent)
  }

  const idle = [
    await countCalls('an idle pass of `continuous`', () =>
      waitFor('the first scheduled pass', { seconds: 180 }, hasEnded),
    ),
    await countCalls('a run of the monitor', () => bench.stack.invoke('monitor')),
    await countCalls('an idle pass of `drain`', () => bench.stack.invoke('relay')),
  ]
  await ring()
  return [
    ...idle,
    { ...(await countCalls('a second ring within 30 s, with one event', ring)), target: { atMost: 6 } },
    { measure: 'that ring before its send', unit, value: (await callsAtSend) - before, target: { atMost: 2 } },
  ]
}
