import type * as Lambda from '@aws-sdk/client-lambda'
import { sharedCall } from '../../core/model/concurrency.js'
import { ConfigurationError } from '../../core/model/errors.js'
import { ringEvent } from '../../core/model/invocation.js'
import { explainMissingPackage } from '../../core/model/optional-package.js'

/** Lambda accepts an asynchronous invocation in far less time than this. */
const TIMEOUT_MS = 500
/** The first call also loads credentials and connects, which is slow in a function with little memory and therefore little CPU. */
const FIRST_TIMEOUT_MS = 2_000

type LambdaSdk = Pick<typeof Lambda, 'InvokeCommand' | 'LambdaClient'>

/** Invokes the relay, and returns the reason if that has failed. It never rejects. */
export type Ring = (functionName: string | undefined, timeoutMs: number) => Promise<string | null>

/** Loads the optional package. Bundlers accept that it is missing only because the import stands in a `try` block. */
export async function loadLambdaSdk(): Promise<LambdaSdk> {
  try {
    const { InvokeCommand, LambdaClient } = await import('@aws-sdk/client-lambda')
    return { InvokeCommand, LambdaClient }
  } catch (error) {
    return explainMissingPackage('A ring', '@aws-sdk/client-lambda')(error)
  }
}

/** The region defaults to the AWS SDK's configuration. */
export function createRing(loading: Promise<LambdaSdk>, region?: string): Ring {
  const connecting = loading.then(({ InvokeCommand, LambdaClient }) => {
    const client = new LambdaClient(region === undefined ? {} : { region })
    // The relay serves all writers, so it must not inherit this invocation's counter for Lambda's recursive loop detection.
    client.middlewareStack.removeByTag('RECURSION_DETECTION')
    return (FunctionName: string, abortSignal: AbortSignal): Promise<unknown> => {
      const Payload = Buffer.from(JSON.stringify(ringEvent))
      return client.send(new InvokeCommand({ FunctionName, InvocationType: 'Event', Payload }), { abortSignal })
    }
  })
  // Each ring reports this error.
  connecting.catch(() => undefined)

  return async (functionName, timeoutMs) => {
    if (!functionName) return 'OUTBOX_RELAY_FUNCTION is not set'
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
      await Promise.race([connecting.then((invoke) => invoke(functionName, giveUp.signal)), late])
      return null
    } catch (error) {
      const { name, message } = error as Error
      return name === 'Error' || error instanceof ConfigurationError ? message : `${name}: ${message}`
    } finally {
      clearTimeout(timer)
    }
  }
}

/** Returns the ring of a service: its calls are coalesced and brief, and a failure becomes a process warning. */
export function serviceRing(functionName: string | undefined, loading: Promise<LambdaSdk>): () => Promise<void> {
  const ring = createRing(loading)
  let isSilent = false
  let isFirstCall = true
  return sharedCall(async () => {
    const timeoutMs = isFirstCall ? FIRST_TIMEOUT_MS : TIMEOUT_MS
    isFirstCall = false
    const reason = await ring(functionName, timeoutMs)
    // Warn once for each outage, not for each event.
    if (reason !== null && !isSilent) {
      const warning = `The relay was not woken: ${reason}. Events wait for the next scheduled run of the relay`
      process.emitWarning(warning, 'DoorbellWarning')
    }
    isSilent = reason !== null
  })
}

/**
 * Returns the ring that follows a commit, or undefined unless `OUTBOX_RING_AFTER_COMMIT` asks for it. The package begins to load
 * at once, so that the first commit does not wait for that.
 */
export function ringAfterCommit(): (() => Promise<void>) | undefined {
  const name = 'OUTBOX_RING_AFTER_COMMIT'
  const value = process.env[name] ?? ''
  if (value === 'on') return serviceRing(process.env['OUTBOX_RELAY_FUNCTION'], loadLambdaSdk())
  if (value === '' || value === 'off') return undefined
  throw new ConfigurationError(name, `${name} must be "on" or "off", not ${JSON.stringify(value)}`)
}
