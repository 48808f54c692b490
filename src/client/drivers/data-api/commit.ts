// Keeps a service's Data API client from committing a transaction that was aborted or is missing its events.
// Don't import the SDK here because `/drizzle` uses this file.
import { SqlError } from '../../../core/model/errors.js'
import type { Target } from '../../../db/data-api/advice.js'
import { CommitBlocker, findSharedBlocker, forgetBlocker, shareBlocker } from '../../../db/data-api/commit-blocker.js'
import { addMiddlewareOnce, OWN_CALL, type Call, type Middleware } from '../../../db/data-api/middleware.js'
import { FAILED_WRITE } from '../../../store/shared/failed-write.js'
import { rollsBack } from './call-order.js'

type Send = () => Promise<unknown>
type TransactionInput = Call['input'] & Target & { readonly transactionId: string }

interface BeginResponse {
  readonly output?: { readonly transactionId?: string }
}

/** What `createRdsDataClient()` adds. Without these, only a failed write blocks the commit. */
interface SdkHooks {
  readonly classify?: (error: unknown, target: Target) => SqlError
  readonly rollBack?: (input: Omit<Target, 'database'> & { readonly transactionId: string }) => Promise<unknown>
}

export function guardCommits(client: unknown, hooks: SdkHooks = {}): void {
  // Run after a call has waited its turn, but before the retry guard, which would mistake our errors for lost responses.
  addMiddlewareOnce(client, { name: 'commit', step: 'serialize' }, () => createCommitMiddleware(hooks))
}

/**
 * Makes a client's commit throw `error` unless it first rolls back to a savepoint. This sends nothing, so it works even
 * while every call is throttled.
 */
export function blockDataApiCommit(client: unknown, transactionId: string, error: unknown): void {
  guardCommits(client)
  resolveBlocker(transactionId).block(error)
}

const resolveBlocker = (transactionId: string): CommitBlocker =>
  findSharedBlocker(transactionId) ?? shareBlocker(transactionId, new CommitBlocker({ isEnforced: false }))

function createCommitMiddleware(hooks: SdkHooks): Middleware {
  return (next, { commandName }) =>
    async (call) => {
      const send: Send = () => next(call)
      // `createDataApiDatabase` reports its own calls to the same blockers.
      if (call.input[OWN_CALL] === true) {
        return send()
      }
      if (commandName === 'BeginTransactionCommand') {
        return begin(send)
      }
      if (!call.input.transactionId) {
        return send()
      }

      const input = call.input as TransactionInput
      if (commandName === 'CommitTransactionCommand') {
        return commit(input, send, hooks)
      }
      if (commandName === 'RollbackTransactionCommand') {
        return rollBack(input, send)
      }
      return rollsBack(commandName, input.sql) ? send() : execute(input, send, hooks)
    }
}

async function begin(send: Send): Promise<unknown> {
  const response = await send()
  const transactionId = (response as BeginResponse | undefined)?.output?.transactionId
  if (transactionId !== undefined) {
    shareBlocker(transactionId, new CommitBlocker({ isEnforced: true }))
  }
  return response
}

function execute(input: TransactionInput, send: Send, { classify }: SdkHooks): Promise<unknown> {
  const { transactionId, sql = '' } = input
  const blocker = resolveBlocker(transactionId)

  // After a failed write, the writer sends this statement through libraries that hide their client. It can be throttled.
  if (sql.startsWith('DECLARE ') && sql.includes(FAILED_WRITE)) {
    blocker.block(new SqlError('permanent', FAILED_WRITE, { errorName: 'TransactionAborted' }))
  }

  blocker.checkStatement(sql)
  return blocker.watch(sql, send, classify && ((error) => classify(error, input)))
}

async function commit(input: TransactionInput, send: Send, hooks: SdkHooks): Promise<unknown> {
  const { resourceArn, secretArn, transactionId } = input
  const blocker = findSharedBlocker(transactionId)
  const block = blocker?.findBlock()
  if (blocker === undefined || block === undefined) {
    const response = await send()
    forgetBlocker(transactionId)
    return response
  }

  // Release the locks because not every caller rolls back after a failed commit.
  if (hooks.rollBack !== undefined) {
    await hooks.rollBack({ resourceArn, secretArn, transactionId }).catch(() => undefined)
    blocker.wasRolledBackAtCommit = true
    shareBlocker(transactionId, blocker)
  }
  throw block.error
}

async function rollBack({ transactionId }: TransactionInput, send: Send): Promise<unknown> {
  try {
    const response = await send()
    forgetBlocker(transactionId)
    return response
  } catch (error) {
    if (findSharedBlocker(transactionId)?.wasRolledBackAtCommit !== true) {
      throw error
    }

    // The Data API rejects a second rollback, and that error would replace the commit's in Drizzle and most services.
    forgetBlocker(transactionId)
    return { response: {}, output: { transactionStatus: 'Rollback complete', $metadata: {} } }
  }
}
