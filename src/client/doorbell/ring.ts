import type * as Lambda from '@aws-sdk/client-lambda'
import { ConfigurationError } from '../../core/model/errors.js'
import { doorbellState, ringEvent } from '../../core/model/invocation.js'
import { explainMissingPackage } from '../../core/model/optional-package.js'
import { coalesceCalls } from '../../platform/concurrency.js'
import { emitWarning } from '../../platform/node-process.js'
import { withinTimeout } from '../../platform/timeout.js'

/** The timeout for invoking the relay. Lambda normally accepts an asynchronous invocation much faster. */
const TIMEOUT_MS = 500
/**
 * The first invocation gets a longer timeout because loading credentials and connecting are slow in a small function.
 */
const FIRST_TIMEOUT_MS = 2_000
/** The total timeout with `on-demand`. It allows for a retry because a lost invocation can delay events by a day. */
const ON_DEMAND_LIMIT_MS = 3_000

const RING_VARIABLE = 'OUTBOX_RING_AFTER_COMMIT'

type LambdaSdk = Pick<typeof Lambda, 'InvokeCommand' | 'LambdaClient'>

/** Invokes the relay. Resolves to the reason on failure or null on success, and never rejects. */
export type Ring = (functionName: string | undefined, timeoutMs: number) => Promise<string | null>

/** Loads the optional package. Keep the import in a `try` block so that bundlers allow the package to be missing. */
export async function loadLambdaSdk(): Promise<LambdaSdk> {
  try {
    const { InvokeCommand, LambdaClient } = await import('@aws-sdk/client-lambda')
    return { InvokeCommand, LambdaClient }
  } catch (error) {
    return explainMissingPackage('Invoking the relay', '@aws-sdk/client-lambda')(error)
  }
}

/** The region and the number of attempts default to the AWS SDK's configuration. */
export function createRing(sdkPromise: Promise<LambdaSdk>, region?: string, maxAttempts?: number): Ring {
  const invokerPromise = sdkPromise.then(({ InvokeCommand, LambdaClient }) => {
    const client = new LambdaClient({
      ...(region !== undefined && { region }),
      ...(maxAttempts !== undefined && { maxAttempts }),
    })

    // The relay serves all writers, so it must not inherit this invocation's counter for Lambda's recursive loop
    // detection.
    client.middlewareStack.removeByTag('RECURSION_DETECTION')
    return (FunctionName: string, abortSignal: AbortSignal): Promise<unknown> => {
      const Payload = Buffer.from(JSON.stringify(ringEvent))
      return client.send(new InvokeCommand({ FunctionName, InvocationType: 'Event', Payload }), { abortSignal })
    }
  })

  // Each call reports this error, so it's safe to ignore here.
  invokerPromise.catch(() => undefined)

  return async (functionName, timeoutMs) => {
    if (!functionName) {
      return 'OUTBOX_RELAY_FUNCTION is not set'
    }

    try {
      // Aborting isn't enough because the SDK ignores the signal until it has credentials and a connection.
      await withinTimeout(
        timeoutMs,
        (signal) => invokerPromise.then((invoke) => invoke(functionName, signal)),
        () => new Error(`Lambda did not respond within ${timeoutMs} ms`),
      )
      return null
    } catch (error) {
      const { name, message } = error as Error
      return name === 'Error' || error instanceof ConfigurationError ? message : `${name}: ${message}`
    }
  }
}

/**
 * Returns the function that a service uses to invoke the relay. Calls are coalesced, and failures become process
 * warnings.
 */
export function createServiceRing(
  functionName: string | undefined,
  sdkPromise: Promise<LambdaSdk>,
): () => Promise<void> {
  doorbellState().exists = true
  return process.env[RING_VARIABLE] === 'on'
    ? createOnDemandRing(functionName, sdkPromise)
    : createShortTimeoutRing(functionName, sdkPromise)
}

/** Reports every failure because the next scheduled invocation might be a day away. */
function createOnDemandRing(functionName: string | undefined, sdkPromise: Promise<LambdaSdk>): () => Promise<void> {
  const ring = withHedgedRequest(createRing(sdkPromise, undefined, 2))
  let inFlight: Promise<void> | undefined
  let next: Promise<void> | undefined

  const start = (timeoutMs: number): Promise<void> => {
    const call = ring(functionName, timeoutMs).then((reason) => {
      if (inFlight === call) {
        inFlight = undefined
      }
      if (reason !== null) {
        warnAboutFailure(reason)
      }
    })
    inFlight = call
    return call
  }

  // Coalesce calls like `coalesceCalls`, but don't let a hanging request use up the next callers' timeout.
  const startNext = async (): Promise<void> => {
    await Promise.race([inFlight, new Promise((resolve) => setTimeout(resolve, TIMEOUT_MS))])
    next = undefined
    await start(ON_DEMAND_LIMIT_MS - TIMEOUT_MS)
  }

  return () => {
    if (next === undefined && inFlight === undefined) {
      return start(ON_DEMAND_LIMIT_MS)
    }

    next ??= startNext()
    return next
  }
}

/**
 * The SDK retries only after a failure, so this sends a second request if the first one hangs. Either request can
 * succeed.
 */
function withHedgedRequest(ring: Ring): Ring {
  return async (functionName, timeoutMs) => {
    const first = ring(functionName, timeoutMs)
    let timer: NodeJS.Timeout | undefined
    const second = new Promise<string | null>((resolve) => {
      timer = setTimeout(() => resolve(ring(functionName, timeoutMs / 2)), timeoutMs / 2)
    })

    return Promise.race([first, second.then((reason) => (reason === null ? null : first))]).finally(() =>
      clearTimeout(timer),
    )
  }
}

function createShortTimeoutRing(functionName: string | undefined, sdkPromise: Promise<LambdaSdk>): () => Promise<void> {
  const ring = createRing(sdkPromise)
  let hasWarned = false
  let isFirstCall = true

  return coalesceCalls(async () => {
    const timeoutMs = isFirstCall ? FIRST_TIMEOUT_MS : TIMEOUT_MS
    isFirstCall = false
    const reason = await ring(functionName, timeoutMs)

    // Warn once for each outage, not for each event.
    if (reason !== null && !hasWarned) {
      warnAboutFailure(reason)
    }
    hasWarned = reason !== null
  })
}

function warnAboutFailure(reason: string): void {
  emitWarning(
    `Could not invoke the relay: ${reason}. Events wait for the next scheduled run of the relay`,
    'DoorbellWarning',
  )
}

/**
 * Returns the function to call after a commit, or undefined unless `OUTBOX_RING_AFTER_COMMIT` is `on`. The SDK starts
 * loading immediately so that it doesn't delay the first commit.
 */
export function createRingAfterCommit(): (() => Promise<void>) | undefined {
  const value = process.env[RING_VARIABLE] ?? ''
  if (value === 'on') {
    return createServiceRing(process.env['OUTBOX_RELAY_FUNCTION'], loadLambdaSdk())
  }
  if (value === '' || value === 'off') {
    return undefined
  }
  throw new ConfigurationError(RING_VARIABLE, `${RING_VARIABLE} must be "on" or "off", not ${JSON.stringify(value)}`)
}
