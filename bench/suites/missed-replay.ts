// Measures `status` and `replay --missed-by` for a gap at the start of a million deliveries, which is the worst case.
// Fails if a statement reads more than 30% as many rows as the history has, or if `show` reads 100 rows.
import { randomUUID } from 'node:crypto'
import type { SqlDatabase } from '../../src/core/ports/index.js'
import { createSerializer } from '../../src/db/shared/transaction.js'
import { executeInBatches } from '../../src/operations/actions/batches.js'
import { readRepairLimits } from '../../src/operations/repair/limits.js'
import { readDeliveryState } from '../../src/operations/diagnostics/delivery-state.js'
import { resolveEngine } from '../../src/store/engine.js'
import { readEventDetails } from '../../src/store/list/event-history.js'
import { writeConsumerDeclaration } from '../../src/store/monitor/consumer-store.js'
import type { EngineName } from '../../src/store/shared/engine-name.js'
import type { TestConnection } from '../../test/support/database/connection.js'
import { installEmptyInbox } from '../../test/support/database/pruning.js'
import { DESTINATION } from '../../test/support/load/workload.js'
import { countReadsOf, startCountedDatabase } from '../support/counted-database.js'
import { addHandledEvents, measureMs, START_MS } from '../support/handled-events.js'
import { engineTitles } from '../support/outboxes.js'
import { formatNumber } from '../support/report.js'
import type { Result, Suite, SuiteContext } from '../support/suite.js'

const HISTORY_EVENTS = 1_000_000

export const suite: Suite = async (context) => {
  return [...(await measure('postgres', context)), ...(await measure('mysql', context))]
}

async function measure(engine: EngineName, context: SuiteContext): Promise<readonly Result[]> {
  const connection = await startCountedDatabase(engine, context)
  const historyEvents = context.size(HISTORY_EVENTS)
  await installEmptyInbox(engine, connection)
  await addHandledEvents(engine, connection.query, { from: 0, until: historyEvents })

  const consumers = [{ name: 'stock', types: [{ eventType: 'OrderPlaced', sinceMs: 0 }] }]
  const declaration = { installation: null, afterSeconds: 0, consumers, removed: [] }
  await writeConsumerDeclaration(connection.executor, 'outbox', declaration)

  const { database, reads } = countReadsPerStatement(engine, connection)
  const title = engineTitles[engine]
  const results: Result[] = [await measureShow(engine, connection)]
  for (const misses of [10, context.size(10_000)]) {
    await loseFirstEvents(connection, misses)
    const statusMs = await measureMs(() => readDeliveryState(database, 'outbox'))
    const repairMs = await measureMs(() => repair(database, misses))
    results.push(
      { measure: `${title}, status with ${formatNumber(misses)} misses`, unit: 'ms', value: statusMs },
      { measure: `${title}, replay of ${formatNumber(misses)} misses`, unit: 'ms', value: repairMs },
    )
  }

  results.push({
    measure: `${title}, most rows read by a statement`,
    unit: 'rows',
    value: Math.max(...reads),
    baseline: { name: 'deliveries', value: historyEvents },
    target: { atMost: 0.3 },
    isGuarantee: historyEvents >= HISTORY_EVENTS,
  })
  return [...results, await measureEarlySearch(engine, connection)]
}

/** Measures `show` for a missed event while the queue is empty. */
async function measureShow(engine: EngineName, connection: TestConnection): Promise<Result> {
  const { executor, query } = connection
  await loseFirstEvents(connection, 10)
  const [event] = await query<{ id: string }>('SELECT id FROM outbox.events LIMIT 1')
  const show = () => readEventDetails(executor, 'outbox', event!.id)
  const details = await show()
  if (details?.unrecorded?.[0]?.reason !== 'missed') {
    throw new Error('show did not report the missed event')
  }

  // MySQL's counters also include its catalog and the rows of the counters themselves.
  const { migration } = await resolveEngine(executor)
  const overhead = await countReadsOf(engine, query, () => executor.execute(migration.tables('outbox')))
  const value = (await countReadsOf(engine, query, show)) - overhead

  const measure = `${engineTitles[engine]}, rows read by show`
  return {
    measure,
    unit: 'rows',
    value,
    baseline: { name: 'limit', value: 99 },
    target: { atMost: 1 },
    isGuarantee: true,
  }
}

/** Moves the whole history into the consumer's grace period. */
async function measureEarlySearch(engine: EngineName, { executor, query }: TestConnection): Promise<Result> {
  const consumers = [{ name: 'stock', types: [{ eventType: 'OrderPlaced', sinceMs: START_MS + 3_600_000 }] }]
  await writeConsumerDeclaration(executor, 'outbox', { installation: null, afterSeconds: 3600, consumers, removed: [] })

  const value = await countReadsOf(engine, query, () => readRepairLimits(executor, 'outbox', { missedBy: 'stock' }))
  return { measure: `${engineTitles[engine]}, rows read by the search for early events`, unit: 'rows', value }
}

function countReadsPerStatement(
  engine: EngineName,
  { executor, query }: TestConnection,
): { readonly database: SqlDatabase; readonly reads: readonly number[] } {
  const reads: number[] = []
  const runSerially = createSerializer()
  const execute: SqlDatabase['execute'] = (...call) =>
    runSerially(async () => {
      let result: Awaited<ReturnType<SqlDatabase['execute']>> | undefined
      reads.push(await countReadsOf(engine, query, async () => (result = await executor.execute(...call))))
      return result!
    })
  return { database: { ...executor, execute } as SqlDatabase, reads }
}

/** Stores the events of the first receipts, and deletes their inbox records. */
async function loseFirstEvents({ query }: TestConnection, count: number): Promise<void> {
  await query(`INSERT INTO outbox.events (id, event_type, payload)
    SELECT event_id, 'OrderPlaced', '{}'
    FROM (SELECT event_id FROM outbox.receipts ORDER BY at LIMIT ${count}) oldest
    WHERE event_id NOT IN (SELECT id FROM outbox.events)`)
  await query('DELETE FROM outbox.queue')

  const [last] = await query<{ id: string }>('SELECT id FROM outbox.events ORDER BY id DESC LIMIT 1')
  await query(`DELETE FROM outbox.inbox_events WHERE consumer = 'stock' AND event_id <= '${last!.id}'`)
}

async function repair(database: SqlDatabase, misses: number): Promise<void> {
  const filter = { missedBy: 'stock', to: DESTINATION, replayId: randomUUID(), fromMs: 1, untilMs: Date.now() }
  const audit = { actor: 'bench', reason: 'bench' }
  const { result } = await executeInBatches(database, 'outbox', { action: 'replay', filter }, audit, { onBatch() {} })
  if (result.events !== misses) {
    throw new Error(`the replay queued ${result.events} of ${misses} missed events`)
  }
}
