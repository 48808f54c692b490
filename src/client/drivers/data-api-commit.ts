// Keeps a service's Data API client from committing a transaction that was aborted or is missing its events.
import { RollbackTransactionCommand, type RDSDataClient } from '@aws-sdk/client-rds-data'
import { SqlError } from '../../core/model/errors.js'
import type { Target } from '../../db/data-api/advice.js'
import { classifyFailure } from '../../db/data-api/classify.js'
import { CommitBlocker, findSharedBlocker, forgetBlocker, shareBlocker } from '../../db/data-api/commit-blocker.js'
import { OWN_CALL, type Call, type Middleware } from '../../db/data-api/middleware.js'
import { FAILED_WRITE } from '../../store/shared/failed-write.js'
import { rollsBack } from './call-order.js'

type Send = () => Promise<unknown>
type TransactionInput = Call['input'] & Target & { readonly transactionId: string }

interface BeginResponse {
  readonly output?: { readonly transactionId?: string }
}

export function createCommitMiddleware(client: RDSDataClient): Middleware {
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
      switch (commandName) {
        case 'CommitTransactionCommand':
          return commit(client, input, send)
        case 'RollbackTransactionCommand':
          return rollBack(input, send)
        default:
          return rollsBack(commandName, input.sql) ? send() : execute(input, send)
      }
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

function execute(input: TransactionInput, send: Send): Promise<unknown> {
  const { transactionId, sql = '' } = input
  const blocker =
    findSharedBlocker(transactionId) ?? shareBlocker(transactionId, new CommitBlocker({ isEnforced: false }))

  // The writer sends this statement through the service's library. Don't depend on it, because it can be throttled.
  if (sql.startsWith('DECLARE ') && sql.includes(FAILED_WRITE)) {
    blocker.block(new SqlError('permanent', FAILED_WRITE, { errorName: 'TransactionAborted' }))
  }

  blocker.checkStatement(sql)
  return blocker.watch(sql, send, (error) => classifyFailure(error, input).error)
}

async function commit(client: RDSDataClient, input: TransactionInput, send: Send): Promise<unknown> {
  const { resourceArn, secretArn, transactionId } = input
  const blocker = findSharedBlocker(transactionId)
  const block = blocker?.findBlock()
  if (blocker === undefined || block === undefined) {
    const response = await send()
    forgetBlocker(transactionId)
    return response
  }

  // Release the locks because not every caller rolls back after a failed commit.
  const rollback = new RollbackTransactionCommand({ resourceArn, secretArn, transactionId })
  await client.send(rollback).catch(() => undefined)
  blocker.wasRolledBackAtCommit = true
  shareBlocker(transactionId, blocker)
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
