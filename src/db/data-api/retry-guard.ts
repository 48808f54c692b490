import { SqlError } from '../../core/model/errors.js'
import { addMiddlewareOnce, type Middleware } from './middleware.js'

/**
 * Prevents the SDK from resending a statement in a transaction after an ambiguous failure. From that point, the
 * transaction can only roll back. Other retries are unaffected.
 */
export function guardRetries(client: unknown): void {
  addMiddlewareOnce(client, { name: 'retry-guard', step: 'finalizeRequest' }, createGuard)
}

function createGuard(): Middleware {
  const inDoubtTransactions = new Set<string | undefined>()
  return (next, context) => async (call) => {
    const { transactionId, sql } = call.input
    if (context.commandName === 'RollbackTransactionCommand') {
      inDoubtTransactions.delete(transactionId)
    }

    // Don't attach a cause because the SDK retries errors with a transient cause.
    if (inDoubtTransactions.has(transactionId)) {
      throw new SqlError(
        'transaction-lost',
        'the Data API did not confirm whether a statement ran: retry the whole transaction',
        {
          errorName: 'ResponseLost',
        },
      )
    }

    return next(call).catch((error: unknown) => {
      if (transactionId !== undefined && sql !== undefined && !wasRejected(error)) {
        inDoubtTransactions.add(transactionId)
      }
      throw error
    })
  }
}

/** Returns whether the request was rejected, for example by throttling, or never reached the service. */
function wasRejected(error: unknown): boolean {
  const { $metadata, syscall } = error as {
    readonly $metadata?: { readonly httpStatusCode?: number }
    readonly syscall?: string
  }
  const status = $metadata?.httpStatusCode ?? 0
  return (status >= 400 && status < 500 && status !== 408) || syscall === 'connect' || syscall === 'getaddrinfo'
}
