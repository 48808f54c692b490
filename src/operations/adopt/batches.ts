// What the batches of pending rows and of held rows have in common.
import { OutboxError, SqlError } from '../../core/model/errors.js'
import { runAll, type AdoptionContext } from '../../store/adoption/context.js'
import type { AdoptionRecord, LockedAdoption } from '../../store/adoption/records.js'
import { sourceOf, type RunSql } from '../../store/shared/adoption-port.js'

export const FIRST_BATCH_ROWS = 100
const MAX_BATCH_ROWS = 1000
/** A batch holds the locks of its rows and ordering keys, so its size adapts to about this duration. */
const BATCH_MS = 300

/** A slow connection makes every batch slow, so time alone never shrinks one below 50 rows. */
export function nextSize(size: number, durationMs: number): number {
  if (durationMs < BATCH_MS) return Math.min(2 * size, MAX_BATCH_ROWS)
  return Math.max(Math.min(2 * size, 50), Math.floor((size * BATCH_MS) / durationMs))
}

/** A batch has met a lock of a service, and is rolled back so that the two cannot deadlock. */
class GaveWay extends Error {
  constructor(readonly nextSize: number) {
    super('a batch gave way to an open transaction')
  }
}

/**
 * Runs the part of a batch that holds keys and rows, and therefore waits for no lock. If a single row cannot be sent, the error is
 * left to `retrying`, which pauses.
 */
export async function withoutWaiting<Result>(
  { engine }: AdoptionContext,
  run: RunSql,
  size: number,
  work: () => Promise<Result>,
): Promise<Result> {
  await runAll(run, engine.stopWaiting)
  try {
    return await work()
  } catch (error) {
    throw error instanceof SqlError && error.kind === 'rolled-back' && size > 1 ? new GaveWay(Math.ceil(size / 2)) : error
  }
}

/** Repeats a batch at once with half its rows, for as long as it meets a lock of a service. */
export async function halving<Result>(size: number, batch: (size: number) => Promise<Result>): Promise<Result> {
  try {
    return await batch(size)
  } catch (error) {
    if (error instanceof GaveWay) return halving(error.nextSize, batch)
    throw error
  }
}

/** Returns false if another command has finished the backfill. */
export function isStillBackfilling({ record }: LockedAdoption, own: AdoptionRecord): boolean {
  if (record?.revision === own.revision && record.state !== 'undone') return record.state === 'moving'
  const source = sourceOf(own.definition.table)
  throw new OutboxError(
    'AdoptionChanged',
    `another outbox adopt has changed or undone the adoption of ${source}, so this one stops`,
  )
}
