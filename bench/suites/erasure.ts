// Runs an erasure on 1,000,000 events while services are writing. Fails if a write fails or an event is missed.
import { setTimeout as pause } from 'node:timers/promises'
import { runErasure } from '../../src/client/erasure/erase-events.js'
import type { ErasureSelector } from '../../src/core/model/erasure.js'
import { openDatabase } from '../../src/db/open-database.js'
import { startMysql } from '../../src/local/mysql/server.js'
import { startPostgres } from '../../src/local/postgres/server.js'
import type { EngineName } from '../../src/store/shared/engine-name.js'
import type { ExecuteStatement } from '../../src/store/shared/writing-port.js'
import { DESTINATION, buildSeriesSql } from '../../test/support/load/workload.js'
import { engineTitles, install, openOutboxes, removeTriggers, type Query } from '../support/outboxes.js'
import { formatNumber } from '../support/report.js'
import type { Result, Suite, SuiteContext } from '../support/suite.js'

const WRITERS = 4
const PAGE_EVENTS = 10_000
/** Each customer owns one in 1,000 events. All customers and writers share the same ordering keys. */
const CUSTOMERS = 1000
const KEYS = 97

export const suite: Suite = async (context) => [
  ...(await measure('postgres', context)),
  ...(await measure('mysql', context)),
]

async function measure(engine: EngineName, context: SuiteContext): Promise<readonly Result[]> {
  const server = engine === 'mysql' ? await startMysql() : await startPostgres()
  context.atEnd(() => server.stop())
  await install(engine, server.url(engine === 'mysql' ? '' : 'postgres'), 'outbox')
  const { url, query, connect } = await openOutboxes(
    engine,
    server.url(engine === 'mysql' ? 'outbox' : 'postgres'),
    context,
  )

  const pages = context.size(100)
  await seedEvents(engine, query, pages)

  const database = openDatabase({ kind: 'direct', url })
  context.atEnd(() => database.close())
  const run: ExecuteStatement = async (statement) => (await database.execute(statement)).rows
  const sessions = await Promise.all(Array.from({ length: WRITERS }, connect))

  const results: Result[] = []
  const selectors: readonly ErasureSelector[] = [
    { aggregateId: 'customer-1' },
    { containing: 'customer-2@example.com' },
  ]
  for (const selector of selectors) {
    const stop = new AbortController()
    const startMs = performance.now()
    const [{ erased }, ...latencies] = await Promise.all([
      runErasure(run, engine, { ...selector, actor: 'bench', reason: 'bench' }).finally(() => stop.abort()),
      ...sessions.map((session) => keepWriting(session, stop.signal)),
    ])

    const expected = (pages * PAGE_EVENTS) / CUSTOMERS
    if (erased !== expected) {
      throw new Error(`${erased} events were erased, not ${expected}`)
    }

    const name = `${engineTitles[engine]}, erasing by ${Object.keys(selector).join()} among ${formatNumber(pages * PAGE_EVENTS)} events`
    const writesMs = latencies.flat()
    results.push(
      { measure: name, unit: 's', value: (performance.now() - startMs) / 1000 },
      { measure: `${name}, slowest of ${writesMs.length} writes`, unit: 'ms', value: Math.max(...writesMs) },
    )
  }
  return results
}

/** Stores 90% of the events as delivered and the rest as queued. */
async function seedEvents(engine: EngineName, query: Query, pages: number): Promise<void> {
  const customer = `CONCAT('customer-', n % ${CUSTOMERS})`
  const payload = `CONCAT('["', ${customer}, '@example.com", "', REPEAT('x', 200), '"]')`
  const insert = `INSERT INTO outbox.events (event_type, aggregate_id, ordering_key, payload)
    SELECT 'OrderCreated', ${customer}, CONCAT('key-', n % ${KEYS}), ${payload}
    FROM ${buildSeriesSql(engine, PAGE_EVENTS)}`
  const deliveredPages = Math.floor(0.9 * pages)

  const restoreTriggers = await removeTriggers(engine, query)
  for (let page = 0; page < deliveredPages; page++) {
    await query(insert)
  }
  await query(`INSERT INTO outbox.receipts (event_id, destination, at, outcome, attempts, ordering_key)
    SELECT id, '${DESTINATION}', created_at, 'delivered', 1, ordering_key
    FROM outbox.events`)
  for (const statement of restoreTriggers) {
    await query(statement)
  }

  for (let page = deliveredPages; page < pages; page++) {
    await query(insert)
  }
}

/** Writes until it is stopped, and returns the duration of each write. A write that fails is not retried. */
async function keepWriting(query: Query, stop: AbortSignal): Promise<readonly number[]> {
  const durationsMs: number[] = []
  while (!stop.aborted) {
    const startMs = performance.now()
    await query(`INSERT INTO outbox.events (event_type, ordering_key, idempotency_key, payload)
      VALUES ('OrderCreated', 'key-${durationsMs.length % KEYS}', '${crypto.randomUUID()}', '{}')`)
    durationsMs.push(performance.now() - startMs)
    await pause(10)
  }
  return durationsMs
}
