import { addMiddlewareOnce, OWN_CALL, type Middleware } from '../../db/data-api/middleware.js'
import { writesEvents } from '../../db/data-api/writes-events.js'
import { ringAfterCommit } from '../doorbell/ring.js'

/** Makes a service's Data API client ring after each commit that has written events, if `OUTBOX_RING_AFTER_COMMIT` asks for it. */
export function ringOnCommit(client: unknown): void {
  addMiddlewareOnce(client, { name: 'ring', step: 'initialize' }, () => {
    const ring = ringAfterCommit()
    return ring && ringing(ring)
  })
}

function ringing(ring: () => Promise<void>): Middleware {
  /** These open transactions have written events. */
  const writers = new Set<string | undefined>()
  return (next, context) => async (call) => {
    const { transactionId, sql = '' } = call.input
    const isCommit = context.commandName === 'CommitTransactionCommand'
    const isWrite = writesEvents(sql)
    if (isWrite && transactionId) writers.add(transactionId)
    if (context.commandName === 'RollbackTransactionCommand') writers.delete(transactionId)
    // A statement outside a transaction commits by itself.
    const commitsEvents = isCommit ? writers.has(transactionId) : isWrite && !transactionId
    try {
      const response = await next(call)
      // A commit that has failed may be sent again, and must then ring again.
      if (isCommit) writers.delete(transactionId)
      return response
    } finally {
      // A commit whose response was lost may have succeeded. `createDataApiDatabase` rings for its own commits.
      if (commitsEvents && call.input[OWN_CALL] !== true) await ring()
    }
  }
}
