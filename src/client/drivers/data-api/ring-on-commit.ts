import { addMiddlewareOnce, OWN_CALL, type Middleware } from '../../../db/data-api/middleware.js'
import { writesEvents } from '../../../db/data-api/writes-events.js'
import { createRingAfterCommit } from '../../doorbell/ring.js'

/** Makes a service's Data API client invoke the relay after committing events if `OUTBOX_RING_AFTER_COMMIT` is `on`. */
export function ringOnCommit(client: unknown): void {
  addMiddlewareOnce(client, { name: 'ring', step: 'initialize' }, () => {
    const ring = createRingAfterCommit()
    return ring && createRingMiddleware(ring)
  })
}

function createRingMiddleware(ring: () => Promise<void>): Middleware {
  /** The IDs of open transactions that wrote events. */
  const writers = new Set<string | undefined>()

  return (next, context) => async (call) => {
    const { transactionId, sql = '' } = call.input
    const isCommit = context.commandName === 'CommitTransactionCommand'
    const isWrite = writesEvents(sql)

    if (isWrite && transactionId) {
      writers.add(transactionId)
    }
    if (context.commandName === 'RollbackTransactionCommand') {
      writers.delete(transactionId)
    }

    // Statements outside a transaction autocommit.
    const commitsEvents = isCommit ? writers.has(transactionId) : isWrite && !transactionId
    try {
      const response = await next(call)
      // Forget the transaction only on success because a retried commit must invoke the relay again.
      if (isCommit) {
        writers.delete(transactionId)
      }
      return response
    } finally {
      // Also invoke after errors because the commit might have succeeded. `createDataApiDatabase` handles its own
      // commits.
      if (commitsEvents && call.input[OWN_CALL] !== true) {
        await ring()
      }
    }
  }
}
