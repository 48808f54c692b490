// Counts what an idle relay does in one pass, which is what docs/reference/cost.md calculates with.
import { startBenchStack, until } from '../support/stack.js'
import type { Result, Suite } from '../support/suite.js'

const NEVER = 86_400

export const suite: Suite = async (context) => {
  const bench = await startBenchStack(context, { relays: 1, periods: { relay: NEVER, monitor: NEVER, cleanup: NEVER } })
  const count = async (measure: string, invoke: () => Promise<unknown>): Promise<Result> => {
    const before = await bench.dataApiCalls()
    await invoke()
    return { measure, unit: 'Data API calls', value: (await bench.dataApiCalls()) - before }
  }
  const hasEnded = async (): Promise<boolean> =>
    (await bench.query("SELECT 1 FROM outbox.passes WHERE kind = 'relay' AND ended_at IS NOT NULL")).length > 0
  return [
    await count('an idle pass of `continuous`', () => until('the first scheduled pass', 180, hasEnded)),
    await count('an idle pass of `drain`', () => bench.stack.invoke('relay')),
    await count('a run of the monitor', () => bench.stack.invoke('monitor')),
  ]
}
