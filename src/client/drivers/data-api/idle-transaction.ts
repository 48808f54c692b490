import { addMiddlewareOnce, type Middleware } from '../../../db/data-api/middleware.js'
import { emitWarning } from '../../../platform/node-process.js'
import { systemClock } from '../../../platform/system-clock.js'
import { rollsBack } from './call-order.js'

/** The default `timeout` of a `DataApiUser`. */
const IDLE_LIMIT_SECONDS = 30
/** Bounds memory use if transactions are never ended, or are ended by another client. */
const MAX_TRANSACTIONS = 1_000

const TRANSACTION_LOST = /^(Transaction)?NotFoundException|transaction \S+ is not found|SQLState: (25P03|08\w{3})\s*$/i
const THROTTLED = /^(Throttl|TooManyRequests)/

interface BeginResponse {
  readonly output?: { readonly transactionId?: string }
}

/**
 * Makes a Data API client warn if a transaction is lost after a long pause. Advice in the error wouldn't be enough
 * because the inbox doesn't log other libraries' messages.
 */
export function withIdleWarning<Client>(client: Client): Client {
  addMiddlewareOnce(client, { name: 'idle', step: 'initialize' }, createIdleMiddleware)
  return client
}

function createIdleMiddleware(): Middleware {
  /** When each open transaction's latest call ended, oldest first. */
  const idleSinceMs = new Map<string | undefined, number>()

  const markIdle = (transactionId: string | undefined): void => {
    idleSinceMs.delete(transactionId)
    if (transactionId) {
      idleSinceMs.set(transactionId, systemClock.nowMs())
    }
    if (idleSinceMs.size > MAX_TRANSACTIONS) {
      idleSinceMs.delete(idleSinceMs.keys().next().value)
    }
  }

  return (next, context) => async (call) => {
    const { transactionId, sql } = call.input
    // The caller has already given up, so a longer timeout wouldn't help.
    if (rollsBack(context.commandName, sql)) {
      idleSinceMs.delete(transactionId)
      return next(call)
    }

    const nowMs = systemClock.nowMs()
    const idleMs = nowMs - (idleSinceMs.get(transactionId) ?? nowMs)

    try {
      const response = await next(call)
      if (context.commandName === 'CommitTransactionCommand') {
        idleSinceMs.delete(transactionId)
      } else {
        markIdle(transactionId ?? (response as BeginResponse | undefined)?.output?.transactionId)
      }
      return response
    } catch (error) {
      if (TRANSACTION_LOST.test(String(error))) {
        idleSinceMs.delete(transactionId)
        warnIfLongPause(idleMs)
      } else if (!THROTTLED.test(String(error))) {
        // Unlike a throttled call, this one might have reached the database and ended the pause.
        markIdle(transactionId)
      }
      throw error
    }
  }
}

function warnIfLongPause(idleMs: number): void {
  // Round because the database's measurement also includes the time on the network.
  const idleSeconds = Math.round(idleMs / 1_000)
  if (idleSeconds < IDLE_LIMIT_SECONDS) {
    return
  }

  emitWarning(
    `A transaction was lost after ${idleSeconds} seconds without a statement. Move slow calls out of the transaction or, ` +
      `on PostgreSQL, increase DataApiUser's timeout, which is ${IDLE_LIMIT_SECONDS} seconds by default. ` +
      'The Data API allows a pause of at most three minutes',
    'IdleTransactionWarning',
  )
}
