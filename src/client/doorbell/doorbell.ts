import { InvokeCommand, LambdaClient } from '@aws-sdk/client-lambda'
import { serviceRing } from './ring.js'

/** The options of `createDoorbell`. */
export interface DoorbellOptions {
  /** Name or ARN of the relay's function. Default: the variable `OUTBOX_RELAY_FUNCTION`. */
  readonly functionName?: string | undefined
}

/** Wakes the Lambda relay, so that new events do not wait for its next scheduled run. */
export interface Doorbell {
  /**
   * Wakes the relay. Call it after the commit. It resolves when Lambda has accepted the call, or when the call times out:
   * after 500 ms, or 2 s for the first one. A ring may first wait for one call that is in flight. If
   * `OUTBOX_RING_AFTER_COMMIT` is `on`, a ring has 3 s in all, including that wait and one retry.
   *
   * It never rejects. A failure becomes a process warning, and the events wait for the relay's next scheduled run.
   */
  ring(): Promise<void>
}

/**
 * Creates a doorbell, which wakes a relay with the profile `drain` or `on-demand` before its next scheduled run. The region and
 * credentials come from the AWS SDK's default configuration.
 *
 * @example
 * const doorbell = createDoorbell()
 * await db.transaction(async (tx) => outbox.write(tx, [{ eventType: 'OrderCreated', payload: { orderId: 42 } }]))
 * await doorbell.ring()
 */
export function createDoorbell({ functionName = process.env['OUTBOX_RELAY_FUNCTION'] }: DoorbellOptions = {}): Doorbell {
  return { ring: serviceRing(functionName, Promise.resolve({ InvokeCommand, LambdaClient })) }
}
