// Measures one page of the monitor's search for missed events, with 100,000 and 1,000,000 delivered events. Fails if
// the number of rows that it reads grows by more than 50%.
import type { MissedEventsPage } from '../../src/core/ports/index.js'
import { createConsumerStore } from '../../src/store/monitor/consumer-store.js'
import type { EngineName } from '../../src/store/shared/engine-name.js'
import { installEmptyInbox } from '../../test/support/database/pruning.js'
import { countReadsOf, startCountedDatabase } from '../support/counted-database.js'
import { buildSeriesSql, DESTINATION, engineTitles, type Query } from '../support/outboxes.js'
import { formatNumber } from '../support/report.js'
import { interleave, type Result, type Suite, type SuiteContext } from '../support/suite.js'

const SMALL_HISTORY_EVENTS = 100_000
const INSERT_EVENTS = 20_000
const START_MS = Date.UTC(2026, 0, 1)

export const suite: Suite = async (context) => {
  return [...(await measure('postgres', context)), ...(await measure('mysql', context))]
}

async function measure(engine: EngineName, context: SuiteContext): Promise<readonly Result[]> {
  const connection = await startCountedDatabase(engine, context)
  const { executor, query } = connection
  await installEmptyInbox(engine, connection)

  const store = createConsumerStore(executor, 'outbox')
  const search = (name: string) => (): Promise<MissedEventsPage> => {
    const consumer = { name, types: [{ eventType: 'OrderPlaced', sinceMs: 0 }] }
    return store.findMissedEvents({ consumer, fromMs: START_MS, untilMs: Date.now() })
  }
  const [healthy, broken] = [search('stock'), search('absent')]

  const [small, large] = [context.size(SMALL_HISTORY_EVENTS), context.size(10 * SMALL_HISTORY_EVENTS)]
  await addHandledEvents(engine, query, { from: 0, until: small })
  const smallReads = await countReadsOf(engine, query, healthy)
  await addHandledEvents(engine, query, { from: small, until: large })
  const largeReads = await countReadsOf(engine, query, healthy)

  const timesMs = await interleave(context, { healthy: () => measureMs(healthy), broken: () => measureMs(broken) })
  const title = engineTitles[engine]
  return [
    {
      measure: `${title}, rows read by a page`,
      unit: 'rows',
      value: largeReads,
      baseline: { name: `at ${formatNumber(small)} events`, value: smallReads },
      target: { atMost: 1.5 },
      isGuarantee: small >= SMALL_HISTORY_EVENTS,
    },
    {
      measure: `${title}, a page in which every event is missed`,
      unit: 'ms',
      value: timesMs.broken,
      baseline: { name: 'none is missed', value: timesMs.healthy },
    },
  ]
}

/** Adds one delivery per millisecond, each with a record in the inbox of `stock`. The IDs increase like UUIDv7. */
async function addHandledEvents(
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

async function measureMs(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now()
  await work()
  return performance.now() - startMs
}
