// The transactions of `outbox adopt`. None waits long for a lock, because the service's writers would queue behind it.
import type { Clock } from '../../core/model/clock.js'
import { OutboxError, SqlError } from '../../core/model/errors.js'
import type { SqlDatabase, SqlExecutor } from '../../core/ports/index.js'
import { mysqlAdoption } from '../mysql/adoption/engine.js'
import { postgresAdoption } from '../postgres/adoption/engine.js'
import type { AdoptionEngine, RunSql } from '../shared/adoption-port.js'
import { nameOfEngine } from '../shared/engine-name.js'

export interface AdoptionContext {
  readonly database: SqlDatabase
  readonly engine: AdoptionEngine
  readonly schema: string
  readonly clock: Clock
  /** How long a step is tried again. */
  readonly timeoutMs: number
  /** True if the connection ends every statement after 45 s, as the Data API does. */
  readonly hasStatementLimit?: boolean | undefined
  /** Called before a step is tried again. */
  readonly onWait?: (() => void) | undefined
  /** Called with the number of held rows that have been sent. */
  readonly onRelease?: ((rows: number, writers: 'free' | 'slowed') => void) | undefined
}

export async function adoptionEngineOf(executor: SqlExecutor): Promise<AdoptionEngine> {
  return (await nameOfEngine(executor)) === 'postgres' ? postgresAdoption : mysqlAdoption
}

const UNSUPPORTED_PREPARED_STATEMENT = 1295
/** The Data API reports our limit of a lock wait as it does its own 45 s, so only a statement's duration tells them apart. */
const LONG_STATEMENT_MS = 30_000

/** Runs `work` in one transaction. With `rollback`, nothing of it is kept. */
export async function inTransaction<Result>(
  { database, engine, clock }: AdoptionContext,
  searchPath: readonly string[],
  work: (run: RunSql) => Promise<Result>,
  ending: 'commit' | 'rollback' = 'commit',
): Promise<Result> {
  const transaction = await database.begin()
  let sentAtMs = 0
  const run: RunSql = async (sql) => {
    sentAtMs = clock.nowMs()
    return (await transaction.execute({ sql, repeatable: false, longRunning: true, resetBy: engine.resetSettings })).rows
  }
  try {
    await runAll(run, engine.opening(searchPath))
    const result = await work(run)
    await runAll(run, engine.closing(ending))
    await transaction[ending]()
    return result
  } catch (error) {
    const wasLong = clock.nowMs() - sentAtMs >= LONG_STATEMENT_MS
    await transaction.rollback()
    if (!(error instanceof SqlError)) throw error
    if (error.errorName === 'StatementTimeoutException' && (wasLong || error.kind !== 'rolled-back')) {
      throw directConnectionRequired(tableIsTooLarge, error)
    }
    const isMultistatement = engine === mysqlAdoption && error.message.includes('Multistatements')
    if (error.errorNumber !== UNSUPPORTED_PREPARED_STATEMENT && !isMultistatement) throw error
    const reason = isMultistatement ? "Multistatements aren't supported" : `MySQL error ${UNSUPPORTED_PREPARED_STATEMENT}`
    throw directConnectionRequired(`the Data API cannot run the statements of outbox adopt (${reason})`, error)
  }
}

export const tableIsTooLarge = 'the table is too large for the Data API, which ends a statement after 45 s'

export const directConnectionRequired = (problem: string, cause?: SqlError): OutboxError =>
  new OutboxError('DirectConnectionRequired', `${problem}. Use a direct connection: give --database-url`, { cause })

export async function runAll(run: RunSql, statements: readonly string[]): Promise<void> {
  for (const sql of statements) await run(sql)
}

/** Writers get at least as long between two attempts as one attempt can hold them up. */
const PAUSE_MS = 2000

/**
 * Repeats a step after a lock timeout or a lost connection. Each step first reads what has been done, so that is safe. The timeout
 * begins anew when a long step reports progress.
 */
export async function retrying<Result>(
  context: AdoptionContext,
  step: (onProgress: () => void) => Promise<Result>,
): Promise<Result> {
  const { clock, timeoutMs } = context
  let giveUpAtMs: number | undefined
  for (;;) {
    try {
      return await step(() => (giveUpAtMs = undefined))
    } catch (error) {
      if (!(error instanceof SqlError) || error.kind === 'permanent' || error.kind === 'oversize') throw error
      giveUpAtMs ??= clock.nowMs() + timeoutMs
      if (clock.nowMs() + PAUSE_MS > giveUpAtMs) {
        const advice = 'End any long transaction on the table or raise --timeout, and run the same command again'
        throw new OutboxError('AdoptionTimeout', `gave up after ${timeoutMs / 1000} s: ${error.message}. ${advice}`, {
          cause: error,
        })
      }
      context.onWait?.()
      await clock.sleep(PAUSE_MS)
    }
  }
}
