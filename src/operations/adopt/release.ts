// Sends the rows that were held during a backfill, and ends the backfill.
import { inTransaction, retrying, runAll, type AdoptionContext } from '../../store/adoption/context.js'
import {
  lockHeldKeysStatements,
  newestHeldStatement,
  noteProgressStatement,
  releaseStatement,
  waitForHeldKeyStatement,
} from '../../store/adoption/backfill-sql.js'
import { lockAdoption, type AdoptionRecord } from '../../store/adoption/records.js'
import type { TableName } from '../../store/shared/adoption-port.js'
import { integer, integerOrNull, single } from '../../store/shared/row.js'
import { FIRST_BATCH_ROWS, halving, isStillBackfilling, nextSize, withoutWaiting } from './batches.js'

export interface LastStep {
  /** The tables whose writers must wait. */
  readonly locks: readonly TableName[]
  readonly searchPath: readonly string[]
  /** They run once no row is held, in the same transaction. */
  readonly statements: readonly string[]
}

interface Released {
  readonly maxRows: number
  readonly rows: number
  /** The position of the newest held row, which tells how many arrive. */
  readonly newest: number | null
}

/** If more new rows than this arrive for each one that is sent, the backfill would take too long or never end. */
const MAX_ARRIVALS_PER_ROW = 0.8

/**
 * The last batch is sent while the writers wait, so that no new row can be held behind it. Many writers can be faster than one
 * connection. They then wait for more and more of the batches, until the held rows become fewer.
 */
export async function releaseHeldRows(context: AdoptionContext, record: AdoptionRecord, last: LastStep): Promise<void> {
  const { clock } = context
  let total = 0

  // After a lock timeout this begins again without a lock, so a long transaction does not stop the rows that are held.
  await retrying(context, async (onProgress) => {
    let size = FIRST_BATCH_ROWS
    let lockedBatches = 0
    let previous: Released | undefined
    for (;;) {
      const startedMs = clock.nowMs()
      const free = await halving(size, (maxRows) => releaseBatch(context, record, last, maxRows, 'go on'))
      if (free === 'finished') return
      // If no row was held before the batch, it has caught up, even if enough arrived just in time to fill it.
      const isLast = free.rows < free.maxRows || free.newest === null
      if (!isLast) onProgress()
      size = nextSize(free.maxRows, clock.nowMs() - startedMs)
      if (previous !== undefined) {
        const isBehind = (free.newest ?? 0) - (previous.newest ?? 0) > MAX_ARRIVALS_PER_ROW * previous.rows
        lockedBatches = Math.max(0, lockedBatches + (isBehind ? 1 : -1))
      }

      let rows = free.rows
      for (let count = Math.max(lockedBatches, isLast ? 1 : 0); count > 0; count--) {
        const locked = await halving(size, (maxRows) => releaseBatch(context, record, last, maxRows, 'wait'))
        if (locked === 'finished') return
        rows += locked.rows
      }
      previous = { ...free, rows }
      total += rows
      context.onRelease?.(total, lockedBatches > 0 ? 'slowed' : 'free')
    }
  })
}

function releaseBatch(
  context: AdoptionContext,
  record: AdoptionRecord,
  { locks, searchPath, statements }: LastStep,
  maxRows: number,
  writers: 'go on' | 'wait',
): Promise<Released | 'finished'> {
  const { engine, schema } = context
  const { table } = record.definition
  // A batch waits only for its first lock. A writer that waits for the table may hold a key.
  const firstLock =
    writers === 'wait'
      ? locks.flatMap((one) => engine.lockWriters(schema, one))
      : [waitForHeldKeyStatement(engine, schema, table)]
  return inTransaction(context, searchPath, async (run) => {
    if (!isStillBackfilling(await lockAdoption(context, run, table), record)) return 'finished'
    const newest = integerOrNull(single(await run(newestHeldStatement(engine, schema, table))), 'newest')
    await runAll(run, [engine.limitIdleTime, ...firstLock])
    const released = await withoutWaiting(context, run, maxRows, async () => {
      await runAll(run, lockHeldKeysStatements(engine, schema, table, maxRows))
      return run(releaseStatement(engine, schema, table, maxRows))
    })
    const rows = integer(single(released), 'released')
    if (rows > 0) await run(noteProgressStatement(engine, schema, table))
    if (writers === 'go on' || rows === maxRows) return { maxRows, rows, newest }
    await runAll(run, statements)
    return 'finished'
  })
}
