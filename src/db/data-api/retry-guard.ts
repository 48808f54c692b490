// This file imports nothing of the SDK, because it works on the client of a service, in whichever version that has.
import { SqlError } from '../../core/model/errors.js'

interface Call {
  readonly input: { readonly transactionId?: string; readonly sql?: string }
}
type Handler = (call: Call) => Promise<unknown>
type Middleware = (next: Handler, context: { readonly commandName?: string }) => Handler

/** The part of an `RDSDataClient` that the guard uses. */
export interface SdkClient {
  readonly config: { readonly serviceId?: string; maxAttempts(): Promise<number> }
  readonly middlewareStack: { add(middleware: Middleware, options: object): void }
  /** With `cacheMiddleware`, the client keeps its resolved middleware here. */
  handlers?: unknown
}

const guarded = new WeakSet<object>()

/**
 * Keeps the SDK from resending a statement of a transaction after a failure that leaves its outcome unknown. Such a transaction
 * can then only roll back. All other retries stay as they are. Returns true if `client` is a Data API client that had no guard.
 */
export function guardRetries(client: unknown): client is SdkClient {
  const sdk = client as SdkClient
  if ((client as Partial<SdkClient> | undefined)?.config?.serviceId !== 'RDS Data' || guarded.has(sdk)) return false
  guarded.add(sdk)
  const inDoubt = new Set<string | undefined>()
  const guard: Middleware = (next, context) => async (call) => {
    const { transactionId, sql } = call.input
    if (context.commandName === 'RollbackTransactionCommand') inDoubt.delete(transactionId)
    // This error has no cause, because the SDK retries an error whose cause is transient.
    if (inDoubt.has(transactionId))
      throw new SqlError('transaction-lost', 'the Data API did not say whether a statement ran: retry the whole transaction', {
        errorName: 'ResponseLost',
      })
    return next(call).catch((error: unknown) => {
      if (transactionId !== undefined && sql !== undefined && !wasRefused(error)) inDoubt.add(transactionId)
      throw error
    })
  }
  // The SDK's retries are the first middleware of this step, so each attempt passes the guard.
  sdk.middlewareStack.add(guard, { step: 'finalizeRequest', priority: 'low' })
  sdk.handlers = undefined
  return true
}

/** The service has refused the request, for example to throttle, or the request never reached it. */
function wasRefused(error: unknown): boolean {
  const { $metadata, syscall } = error as { readonly $metadata?: { readonly httpStatusCode?: number }; readonly syscall?: string }
  const status = $metadata?.httpStatusCode ?? 0
  return (status >= 400 && status < 500 && status !== 408) || syscall === 'connect' || syscall === 'getaddrinfo'
}
