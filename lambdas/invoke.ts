import { InvokeCommand, LambdaClient } from '@aws-sdk/client-lambda'
import type { Deadline } from '../src/platform/deadline.js'
import { createHttpsAgent } from '../src/platform/https-agent.js'

/** The timeout for the Invoke call, which would otherwise hang in a subnet that has no route to Lambda. */
const TIMEOUT_MS = 10_000

export type Invoke = (functionName: string, event: unknown, deadline: Deadline) => Promise<void>

let client: LambdaClient | undefined

/** Starts an asynchronous invocation. Rejects if Lambda doesn't accept it within 10 seconds or before the deadline. */
export const invoke: Invoke = async (functionName, event, deadline) => {
  // Retrying after a lost response would invoke the function twice. The next scheduled run covers a missed invocation.
  client ??= new LambdaClient({ maxAttempts: 1, requestHandler: { httpsAgent: createHttpsAgent() } })

  const abortSignal = AbortSignal.timeout(Math.floor(Math.max(0, Math.min(TIMEOUT_MS, deadline.remainingMs()))))
  const payload = Buffer.from(JSON.stringify(event))
  await client.send(new InvokeCommand({ FunctionName: functionName, InvocationType: 'Event', Payload: payload }), {
    abortSignal,
  })
}
