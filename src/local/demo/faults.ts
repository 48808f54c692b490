import { systemClock } from '../../platform/system-clock.js'
import { countQueued } from '../../store/actions/actions.js'
import { withDataApi } from '../setup/database.js'
import type { LocalStack } from '../stack.js'

const operation = { service: 'sqs', operation: 'SendMessageBatch', rate: 1 } as const

/** Makes the relay's sends to SQS fail until `stack.faults.clear()` is called. */
export function takeQueueDown(stack: LocalStack): void {
  stack.faults.set({
    seed: 1,
    rules: [{ ...operation, fault: { kind: 'error', name: 'ServiceUnavailable', status: 503 } }],
  })
}

/** Makes the queue confirm three messages and drop them, which no relay can detect. */
export function loseMessages(stack: LocalStack): void {
  stack.faults.set({ seed: 1, rules: [{ ...operation, times: 3, fault: { kind: 'swallow' } }] })
}

/**
 * Kills the relay while it has events in flight and starts a replacement, which would already be running on AWS.
 * Returns the number of events that were in flight.
 *
 * @param timeoutMs - How much longer to wait if the relay has not sent anything yet.
 */
export async function killRelay(stack: LocalStack, timeoutMs: number, stop: AbortSignal): Promise<number> {
  const { relays } = await stack.state()

  // Slow down the queue so that the relay can't settle its events before it's killed.
  stack.faults.set({ seed: 1, rules: [{ ...operation, fault: { kind: 'latency', ms: 1_000 } }] })
  await systemClock.sleep(400, stop)
  const giveUpAtMs = performance.now() + timeoutMs
  while (stack.faults.get().rules[0]?.hits === 0 && performance.now() < giveUpAtMs && !stop.aborted) {
    await systemClock.sleep(20, stop)
  }

  for (const { pid } of relays) {
    stack.signalRelay(pid, 'SIGKILL')
  }
  stack.faults.clear()
  await systemClock.sleep(200, stop) // Let the killed relay's database calls finish.

  const queued = await withDataApi(stack.description, (database) => countQueued(database, 'outbox', {}))
  if (!stop.aborted) {
    void stack.invokeRelay('relay-1')
  }
  return queued.reduce((sum, { held }) => sum + held, 0)
}
