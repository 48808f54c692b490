// Measures `status` and `replay --missed-by` for a gap at the start of a million deliveries, which is the worst case.
// Fails if a statement reads more than 30% as many rows as the history has.
import { randomUUID } from 'node:crypto'
import type { SqlDatabase } from '../../src/core/ports/index.js'
import { createSerializer } from '../../src/db/shared/transaction.js'
import { executeInBatches } from '../../src/operations/actions/batches.js'
import { readDeliveryState } from '../../src/operations/diagnostics/delivery-state.js'
import { writeConsumerDeclaration } from '../../src/store/monitor/consumer-store.js'
import type { EngineName } from '../../src/store/shared/engine-name.js'
import type { TestConnection } from '../../test/support/database/connection.js'
import { installEmptyInbox } from '../../test/support/database/pruning.js'
import { countReadsOf, startCountedDatabase } from '../support/counted-database.js'
import { addHandledEvents, measureMs } from '../support/handled-events.js'
import { DESTINATION, engineTitles } from '../support/outboxes.js'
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
  const results: Result[] = []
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
  return results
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
