// Measures the operator's views after a consumer has failed 50 events per second for an hour, with a million deliveries.
import type { CallName } from '../../src/console/contract.js'
import { handleCall } from '../../src/console/handlers.js'
import type { SqlDatabase } from '../../src/core/ports/index.js'
import { changeConsumerEvents } from '../../src/operations/consumers/change-events.js'
import { readDeliveryState } from '../../src/operations/diagnostics/delivery-state.js'
import { consumerStateNames } from '../../src/store/shared/engine-port.js'
import { writeConsumerDeclaration } from '../../src/store/monitor/consumer-store.js'
import type { EngineName } from '../../src/store/shared/engine-name.js'
import type { TestConnection } from '../../test/support/database/connection.js'
import { installEmptyInbox } from '../../test/support/database/pruning.js'
import { startCountedDatabase } from '../support/counted-database.js'
import { addHandledEvents, measureMs } from '../support/handled-events.js'
import { engineTitles } from '../support/outboxes.js'
import { formatNumber } from '../support/report.js'
import type { Result, Suite, SuiteContext } from '../support/suite.js'

const HISTORY_EVENTS = 1_000_000
const FAILED_EVENTS = 50 * 3600
const DISCARDED_EVENTS = 10_000
const PAGE_ROWS = 100
const MAX_VIEW_MS = 2000

export const suite: Suite = async (context) => {
  return [...(await measure('postgres', context)), ...(await measure('mysql', context))]
}

async function measure(engine: EngineName, context: SuiteContext): Promise<readonly Result[]> {
  const connection = await startCountedDatabase(engine, context)
  const database = connection.executor as SqlDatabase
  const historyEvents = context.size(HISTORY_EVENTS)
  await installEmptyInbox(engine, connection)
  await addHandledEvents(engine, connection.query, { from: 0, until: historyEvents })

  // The declaration's long grace period leaves out the check for missed events, which has its own suites.
  const consumers = [{ name: 'stock', types: [{ eventType: 'OrderPlaced', sinceMs: 0 }] }]
  const afterSeconds = Math.ceil(Date.now() / 1000)
  await writeConsumerDeclaration(database, 'outbox', { installation: null, afterSeconds, consumers, removed: [] })

  const results: Result[] = []
  const time = async (name: string, work: () => Promise<unknown>, target?: Result['target']): Promise<void> => {
    results.push({ measure: `${engineTitles[engine]}, ${name}`, unit: 'ms', value: await measureMs(work), target })
  }
  const timeView = (name: string, work: () => Promise<unknown>) => time(name, work, { atMost: MAX_VIEW_MS })
  const readStatus = () => readDeliveryState(database, 'outbox')
  const outbox = { database, databaseName: 'bench', schema: 'outbox', actor: 'bench', mayWrite: false }
  const callConsole = (name: CallName, request: object) => () => handleCall(outbox, name, request)

  await timeView('status without failures', readStatus)

  const firstFailedId = String(historyEvents - context.size(FAILED_EVENTS)).padStart(8, '0')
  await failEvents(connection, firstFailedId)
  await timeView('status with failures', readStatus)
  await timeView('console overview', callConsole('now', {}))
  await timeView('console list of events', callConsole('events', { filter: {}, order: 'newest', limit: PAGE_ROWS }))
  for (const state of ['open', ...consumerStateNames]) {
    const request = { filter: { consumer: 'stock', state }, limit: PAGE_ROWS }
    await timeView(`console list of the consumer's ${state} events`, callConsole('consumerEvents', request))
  }

  const intent = { action: 'discard', filter: { consumer: 'stock' }, limit: context.size(DISCARDED_EVENTS) } as const
  await time('dry run of all failures', () =>
    changeConsumerEvents(database, 'outbox', { ...intent, limit: Infinity }, null),
  )
  await time(`discard of ${formatNumber(intent.limit)} failures`, () =>
    changeConsumerEvents(database, 'outbox', intent, { actor: 'bench', reason: 'bench' }),
  )

  await connection.query(`INSERT INTO outbox.inbox_events (consumer, event_id)
    SELECT 'stock', CONCAT(f.event_id, '') FROM outbox.consumer_failures f ORDER BY f.first_at DESC
    LIMIT ${context.size(FAILED_EVENTS) - intent.limit}`)
  await timeView('status after the repair', readStatus)
  return results
}

/** Replaces the newest inbox records with failures, of which a tenth have given up. Leaves the statistics outdated. */
async function failEvents({ query }: TestConnection, firstId: string): Promise<void> {
  await query(`DELETE FROM outbox.inbox_events WHERE consumer = 'stock' AND event_id >= '${firstId}'`)
  await query(`INSERT INTO outbox.consumer_failures
      (event_id, consumer, replay_id, attempts, first_at, last_at, gave_up, error_code, location, message)
    SELECT r.event_id, 'stock', '', 5, r.at, r.at, CONCAT(r.event_id, '') LIKE '%0-0000-7000%', 'TypeError',
      'stock.mjs:4:92', 'Cannot read properties of undefined'
    FROM outbox.receipts r
    WHERE r.event_id >= '${firstId}-0000-0000-0000-000000000000'`)
}
