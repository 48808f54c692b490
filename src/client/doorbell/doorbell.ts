import { InvokeCommand, LambdaClient } from '@aws-sdk/client-lambda'
import { ringEvent } from '../../core/model/invocation.js'
import { sharedCall } from '../../core/model/concurrency.js'

/** Lambda accepts an asynchronous invocation in far less time than this. */
const TIMEOUT_MS = 500
/** The first call also loads credentials and connects, which is slow in a function with little memory and therefore little CPU. */
const FIRST_TIMEOUT_MS = 2_000

/** The options of `createDoorbell`. */
export interface DoorbellOptions {
  /** Name or ARN of the relay's function. Default: the variable `OUTBOX_RELAY_FUNCTION`. */
  readonly functionName?: string | undefined
}

/** Wakes the Lambda relay, so that new events do not wait for its next scheduled run. */
export interface Doorbell {
  /**
   * Wakes the relay. Call it after the commit. It resolves when Lambda has accepted the call, or when the call times out:
   * after 500 ms, or 2 s for the first one. A ring may first wait for one call that is in flight.
   *
   * It never rejects. A failure becomes a process warning, and the events wait for the relay's next scheduled run.
   */
  ring(): Promise<void>
}

/**
 * Creates a doorbell, which wakes a relay with the profile `drain` before its next scheduled run. The region and credentials
 * come from the AWS SDK's default configuration.
 *
 * @example
 * const doorbell = createDoorbell()
 * await db.transaction(async (tx) => outbox.write(tx, [{ eventType: 'OrderCreated', payload: { orderId: 42 } }]))
 * await doorbell.ring()
 */
export function createDoorbell({ functionName = process.env['OUTBOX_RELAY_FUNCTION'] }: DoorbellOptions = {}): Doorbell {
  const client = new LambdaClient()
  // The relay serves all writers, so it must not inherit this invocation's counter for Lambda's recursive loop detection.
  client.middlewareStack.removeByTag('RECURSION_DETECTION')
  let isSilent = false
  let isFirstCall = true

  const invoke = async (): Promise<void> => {
    const timeoutMs = isFirstCall ? FIRST_TIMEOUT_MS : TIMEOUT_MS
    isFirstCall = false
    const giveUp = new AbortController()
    let timer: NodeJS.Timeout | undefined
    // The SDK honours the signal only once it has credentials and a connection.
    const late = new Promise<never>((_, reject) => {
      timer = setTimeout(() => {
        reject(new Error(`Lambda did not answer within ${timeoutMs} ms`))
        giveUp.abort()
      }, timeoutMs)
    })
    try {
      if (!functionName) throw new Error('OUTBOX_RELAY_FUNCTION is not set, and no functionName was given')
      const command = new InvokeCommand({
        FunctionName: functionName,
        InvocationType: 'Event',
        Payload: Buffer.from(JSON.stringify(ringEvent)),
      })
      await Promise.race([client.send(command, { abortSignal: giveUp.signal }), late])
      isSilent = false
    } catch (error) {
      // Warn once for each outage, not for each event.
      if (!isSilent)
        process.emitWarning(`${reasonOf(error as Error)}. Events wait for the next scheduled run of the relay`, 'DoorbellWarning')
      isSilent = true
    } finally {
      clearTimeout(timer)
    }
  }
  return { ring: sharedCall(invoke) }
}

const reasonOf = ({ name, message }: Error): string => `The relay was not woken: ${name === 'Error' ? '' : `${name}: `}${message}`
