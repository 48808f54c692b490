// Times small and padded responses. The results are only meaningful if this runs in the cluster's region.
import { setTimeout as sleep } from 'node:timers/promises'
import type { SqlExecutor } from '../../src/core/ports/index.js'

/** An odd number, so that the median is one of the samples. */
const CALL_COUNT = 21
const SMALL_SQL = 'SELECT 1 AS one'
const EIGHT_COLUMNS = Array.from({ length: 8 }, (_, index) => `1 AS c${index}`).join(', ')

const probes = [
  { name: 'small response', sql: SMALL_SQL, pauseMs: 0 },
  { name: 'padded response', sql: `${SMALL_SQL}, repeat('x', 1500) AS padding`, pauseMs: 0 },
  // The last two test the simulator's assumptions: a pause doesn't help, and column metadata counts toward the size.
  { name: 'small response after a 100 ms pause', sql: SMALL_SQL, pauseMs: 100 },
  { name: 'eight small columns', sql: `SELECT ${EIGHT_COLUMNS}`, pauseMs: 0 },
]

/** Prints the median time of consecutive calls for each kind of response. */
export async function printLatencies(database: SqlExecutor, signal: AbortSignal): Promise<void> {
  for (const { name, sql, pauseMs } of probes) {
    const timesMs: number[] = []
    while (timesMs.length < CALL_COUNT) {
      signal.throwIfAborted()
      await sleep(pauseMs)

      const startMs = performance.now()
      await database.execute({ sql, repeatable: true })
      timesMs.push(performance.now() - startMs)
    }

    const medianMs = timesMs.sort((a, b) => a - b)[(CALL_COUNT - 1) / 2] ?? NaN
    console.log(`Median for ${name}: ${medianMs.toFixed(1)} ms`)
  }
}
