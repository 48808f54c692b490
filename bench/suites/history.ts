// Counts the rows that each command reads with 200,000 and 2,000,000 retained events. Fails if a count grows by more
// than 50%.
import { randomUUID } from 'node:crypto'
import type { CallName } from '../../src/console/contract.js'
import { handleCall } from '../../src/console/handlers.js'
import type { SqlDatabase, SqlExecutor } from '../../src/core/ports/index.js'
import { readDeliveryState } from '../../src/operations/diagnostics/delivery-state.js'
import { listEvents } from '../../src/store/list/events.js'
import { applyAction } from '../../src/store/actions/actions.js'
import { createOutboxStore } from '../../src/store/relay/outbox-store.js'
import type { EngineName } from '../../src/store/shared/engine-name.js'
import type { EventFilter } from '../../src/store/shared/engine-port.js'
import { DESTINATION, buildSeriesSql } from '../../test/support/load/workload.js'
import { countReadsOf, startCountedDatabase } from '../support/counted-database.js'
import { createHistory, DAY_SECONDS } from '../support/history.js'
import { engineTitles, removeTriggers } from '../support/outboxes.js'
import { formatNumber } from '../support/report.js'
import type { Result, Suite, SuiteContext } from '../support/suite.js'

const daysAgo = (days: number): number => Date.now() - 1000 * days * DAY_SECONDS

const filters: Readonly<Record<string, EventFilter>> = {
  '': {},
  '--status pending': { status: 'pending' },
  '--status scheduled': { status: 'scheduled' },
  '--status failed': { status: 'failed' },
  '--status delivered': { status: 'delivered' },
  '--status discarded': { status: 'discarded' },
  '--status discarded --destination quiet': { status: 'discarded', destination: 'quiet' },
  '--status discarded --type OrderCreated': { status: 'discarded', eventType: 'OrderCreated' },
  '--status discarded --key hot': { status: 'discarded', orderingKey: 'hot' },
  '--status discarded --from 1d': { status: 'discarded', fromMs: daysAgo(1) },
  '--status pending --key hot': { status: 'pending', orderingKey: 'hot' },
  '--error Rare': { errorCode: 'Rare' },
  '--error Timeout': { errorCode: 'Timeout' },
  '--error TooLarge': { errorCode: 'TooLarge' },
  '--error Timeout --destination quiet': { errorCode: 'Timeout', destination: 'quiet' },
  '--error Rare --type OrderCreated': { errorCode: 'Rare', eventType: 'OrderCreated' },
  [`--destination ${DESTINATION}`]: { destination: DESTINATION },
  '--destination former': { destination: 'former' },
  '--destination unknown': { destination: 'unknown' },
  '--destination quiet --from 7d': { destination: 'quiet', fromMs: daysAgo(7) },
  '--destination quiet --type OrderCreated': { destination: 'quiet', eventType: 'OrderCreated' },
  [`--destination ${DESTINATION} --type Rare`]: { destination: DESTINATION, eventType: 'Rare' },
  '--type Retired': { eventType: 'Retired' },
  '--type OrderCreated --from 3d --until 2d': { eventType: 'OrderCreated', fromMs: daysAgo(3), untilMs: daysAgo(2) },
  '--key hot': { orderingKey: 'hot' },
  '--key hot --type Rare': { orderingKey: 'hot', eventType: 'Rare' },
  '--key hot --destination quiet': { orderingKey: 'hot', destination: 'quiet' },
  '--key hot --from 3d --until 2d': { orderingKey: 'hot', fromMs: daysAgo(3), untilMs: daysAgo(2) },
  '--aggregate order-100': { aggregateId: 'order-100' },
  '--until 2d': { untilMs: daysAgo(2) },
  '--from 11d': { fromMs: daysAgo(11) },
  '--from 11d --until 2d': { fromMs: daysAgo(11), untilMs: daysAgo(2) },
  [`--destination ${DESTINATION} --until 2d`]: { destination: DESTINATION, untilMs: daysAgo(2) },
  '--from 7d': { fromMs: daysAgo(7) },
  '--from 7d --until 2d': { fromMs: daysAgo(7), untilMs: daysAgo(2) },
}

const SMALL_HISTORY_EVENTS = 200_000

export const suite: Suite = async (context) => {
  return [...(await measure('postgres', context)), ...(await measure('mysql', context))]
}

async function measure(engine: EngineName, context: SuiteContext): Promise<readonly Result[]> {
  const { executor, query } = await startCountedDatabase(engine, context)
  await query(`INSERT INTO outbox.events (event_type, ordering_key, payload)
    SELECT 'OrderCreated', CASE WHEN n % 2 = 0 THEN 'hot' END, '{}'
    FROM ${buildSeriesSql(engine, 200)}`)
  await query('UPDATE outbox.queue SET failed_at = due_at, next_at = NULL WHERE seq % 100 = 1')

  const commands = await createCommands(executor)
  await removeTriggers(engine, query)
  const growTo = createHistory(engine, query)

  const countRowsRead = (work: () => Promise<unknown>): Promise<number> => countReadsOf(engine, query, work)

  const countAll = async (events: number): Promise<ReadonlyMap<string, number>> => {
    await growTo(events)
    context.say(`${engineTitles[engine]} has ${formatNumber(events)} events`)

    const counts = new Map<string, number>()
    for (const [name, command] of Object.entries(commands)) {
      counts.set(name, await countRowsRead(command))
    }
    return counts.set('the most expensive batch of cleanup', await countCleanupRows(executor, countRowsRead))
  }

  const [small, large] = [context.size(SMALL_HISTORY_EVENTS), context.size(10 * SMALL_HISTORY_EVENTS)]
  const [smallCounts, largeCounts] = [await countAll(small), await countAll(large)]
  return [...largeCounts].map(([name, value]) => ({
    measure: `${engineTitles[engine]}, ${name}`,
    unit: 'rows',
    value,
    baseline: { name: `at ${formatNumber(small)} events`, value: smallCounts.get(name) ?? Number.NaN },
    target: { atMost: 1.5 },
    // In a smaller outbox, `status` and cleanup don't reach their scan limits, so their cost still grows.
    isGuarantee: small >= SMALL_HISTORY_EVENTS,
  }))
}

/** Returns functions that run the queries for `status`, `list` and each console page. */
async function createCommands(executor: SqlExecutor): Promise<Readonly<Record<string, () => Promise<unknown>>>> {
  const database: SqlDatabase = { ...executor, begin: () => Promise.reject(new Error('a report needs no transaction')) }
  const outbox = { database, databaseName: 'bench', schema: 'outbox', actor: 'bench', mayWrite: false }
  const call = (name: CallName, request: object) => () => handleCall(outbox, name, request)
  const list = (filter: EventFilter) => async () => {
    for (const order of ['newest', 'oldest'] as const) {
      await listEvents(executor, 'outbox', { ...filter, order, limit: 21 })
    }
  }

  const request = randomUUID()
  const auditFields = { actor: 'bench', reason: 'bench', request }
  await applyAction(executor, 'outbox', {
    action: 'acknowledge',
    filter: { status: 'pending' },
    maxRows: 10,
    ...auditFields,
  })

  const [id = ''] = (await listEvents(executor, 'outbox', { limit: 1 })).map((event) => event.id)
  const keyFilter = { destination: DESTINATION, orderingKey: 'hot' }
  return {
    status: () => readDeliveryState(database, 'outbox'),
    ...Object.fromEntries(Object.entries(filters).map(([flags, filter]) => [`list ${flags}`.trim(), list(filter)])),
    'list --id': list({ ids: [id] }),
    "the console's overview": call('now', {}),
    "the console's groups of events": call('groups', { filter: {} }),
    "the console's event": call('event', { id }),
    "the console's search for an id": call('findEvent', { text: id }),
    "the console's ordering key": async () => {
      await call('events', { filter: { ...keyFilter, status: 'delivered' }, order: 'newest', limit: 5 })()
      await call('events', { filter: { ...keyFilter, status: 'failed' }, order: 'oldest', limit: 100 })()
      await call('events', { filter: { ...keyFilter, status: 'pending' }, order: 'oldest', limit: 200 })()
    },
    "the console's preview of a discard": call('preview', { action: 'discard', filter: { status: 'failed' } }),
    "the console's preview of an erasure": call('previewErasure', { selector: { aggregateId: 'order-100' } }),
    "the console's outcome of an action": call('outcome', { requests: [request] }),
    "the console's audit log": call('acts', { limit: 50 }),
    "the console's audited events": call('auditedEvents', { auditId: 1, limit: 50 }),
  }
}

/**
 * Runs cleanup until it gets past the replayed events and deletes something, then runs one more batch. Returns the
 * highest number of rows that a batch read.
 */
async function countCleanupRows(
  executor: SqlExecutor,
  countRowsRead: (work: () => Promise<unknown>) => Promise<number>,
): Promise<number> {
  const store = createOutboxStore(executor, { schema: 'outbox' })
  const counts: number[] = []
  let from: string | null = null
  let deleted = 0

  const runBatch = async (): Promise<void> => {
    const progress = await store.cleanupBatch({ retentionSeconds: 7 * DAY_SECONDS, maxRows: 1000, from })
    deleted += progress.deleted
    from = progress.next
    if (deleted === 0 && from === null) {
      throw new Error('cleanup deleted nothing')
    }
  }

  while (deleted === 0) {
    counts.push(await countRowsRead(runBatch))
  }
  counts.push(await countRowsRead(runBatch))
  return Math.max(...counts)
}
