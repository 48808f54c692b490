import { systemClock } from '../../db/shared/system-clock.js'
import { countQueued } from '../../store/actions/actions.js'
import { withDataApi } from '../setup/database.js'
import type { LocalStack } from '../stack.js'

const operation = { service: 'sqs', operation: 'SendMessageBatch', rate: 1 } as const

/** From now on the queue refuses every message, until `stack.faults.clear()`. */
export function takeQueueDown(stack: LocalStack): void {
  stack.faults.set({ seed: 1, rules: [{ ...operation, fault: { kind: 'error', name: 'ServiceUnavailable', status: 503 } }] })
}

/** Makes the queue confirm three messages and drop them, which no relay can detect. */
export function loseMessages(stack: LocalStack): void {
  stack.faults.set({ seed: 1, rules: [{ ...operation, times: 3, fault: { kind: 'swallow' } }] })
}

/**
 * Kills the relay while it holds events, and starts the next one, which in an account runs already. Returns how many it held.
 *
 * @param patienceMs - How much longer to wait if the relay has not sent anything yet.
 */
export async function killRelay(stack: LocalStack, patienceMs: number, stop: AbortSignal): Promise<number> {
  const { relays } = await stack.state()
  // The queue is slowed down, or the relay would settle everything before the signal reaches it.
  stack.faults.set({ seed: 1, rules: [{ ...operation, fault: { kind: 'latency', ms: 1_000 } }] })
  await systemClock.sleep(400, stop)
  const giveUpAtMs = performance.now() + patienceMs
  while (stack.faults.get().rules[0]?.hits === 0 && performance.now() < giveUpAtMs && !stop.aborted)
    await systemClock.sleep(20, stop)
  for (const { pid } of relays) stack.signalRelay(pid, 'SIGKILL')
  stack.faults.clear()
  await systemClock.sleep(200, stop) // what it had asked of the database is done by then
  const queued = await withDataApi(stack.description, (database) => countQueued(database, 'outbox', {}))
  if (!stop.aborted) void stack.invokeRelay('relay-1')
  return queued.reduce((sum, { held }) => sum + held, 0)
}
