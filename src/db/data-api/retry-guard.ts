import { SqlError } from '../../core/model/errors.js'
import { addMiddlewareOnce, type Middleware, type SdkClient } from './middleware.js'

/**
 * Keeps the SDK from resending a statement of a transaction after a failure that leaves its outcome unknown. Such a transaction
 * can then only roll back. All other retries stay as they are. Returns true if `client` is a Data API client that had no guard.
 */
export function guardRetries(client: unknown): client is SdkClient {
  return addMiddlewareOnce(client, { name: 'retry-guard', step: 'finalizeRequest' }, createGuard)
}

function createGuard(): Middleware {
  const inDoubt = new Set<string | undefined>()
  return (next, context) => async (call) => {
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
}

/** The service has refused the request, for example to throttle, or the request never reached it. */
function wasRefused(error: unknown): boolean {
  const { $metadata, syscall } = error as { readonly $metadata?: { readonly httpStatusCode?: number }; readonly syscall?: string }
  const status = $metadata?.httpStatusCode ?? 0
  return (status >= 400 && status < 500 && status !== 408) || syscall === 'connect' || syscall === 'getaddrinfo'
}
