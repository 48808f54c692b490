// Shared by the suites for missed events.
import type { EngineName } from '../../src/store/shared/engine-name.js'
import { buildSeriesSql, DESTINATION } from '../../test/support/load/workload.js'
import type { Query } from './outboxes.js'

const INSERT_EVENTS = 20_000
export const START_MS = Date.UTC(2026, 0, 1)

/** Adds one delivery per millisecond, each with a record in the inbox of `stock`. The IDs increase like UUIDv7. */
export async function addHandledEvents(
  engine: EngineName,
  query: Query,
  { from, until }: { readonly from: number; readonly until: number },
): Promise<void> {
  for (let first = from; first < until; first += INSERT_EVENTS) {
    const rows = buildSeriesSql(engine, Math.min(INSERT_EVENTS, until - first))
    const id = `CONCAT(LPAD(CONCAT(n + ${first}), 8, '0'), '-0000-7000-8000-000000000000')`
    const ms = `(n + ${START_MS + first})`
    const [receiptId, at] =
      engine === 'mysql'
        ? [id, `TIMESTAMP '1970-01-01 00:00:00' + INTERVAL ${ms} * 1000 MICROSECOND`]
        : [`CAST(${id} AS uuid)`, `to_timestamp(${ms} / 1000.0)`]

    await query(`INSERT INTO outbox.receipts (event_id, destination, at, outcome, attempts, event_type)
      SELECT ${receiptId}, '${DESTINATION}', ${at}, 'delivered', 1, 'OrderPlaced' FROM ${rows}`)
    await query(`INSERT INTO outbox.inbox_events (consumer, event_id) SELECT 'stock', ${id} FROM ${rows}`)
  }
  await query(`${engine === 'mysql' ? 'ANALYZE TABLE' : 'ANALYZE'} outbox.receipts, outbox.inbox_events`)
}

export async function measureMs(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now()
  await work()
  return performance.now() - startMs
}
