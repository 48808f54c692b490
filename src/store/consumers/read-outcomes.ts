// Reads the state of a list of events at each consumer.
import type { SqlExecutor, SqlRow } from '../../core/ports/index.js'
import { boolean, integer, text, textOrNull } from '../shared/row.js'
import type { KnownConsumer } from './known-consumers.js'
import { buildPlainOutcome, type ConsumerFacts, type ConsumerOutcome, resolveOutcome } from './outcome.js'
import { buildIsUnhandledSql } from './outcome-sql.js'
import { buildListedRowsSql, createQuery } from './query.js'

const IDS_PER_STATEMENT = 1000

/** One event at the consumers that have recorded it, have failed on it or should handle it. */
export interface EventOutcomes {
  readonly outcomes: readonly ConsumerOutcome[]
  /** The inbox entries and failures behind the outcomes, by consumer. */
  readonly facts: ReadonlyMap<string, ConsumerFacts>
  /** Where the event is or was queued. Empty if the event has been deleted. */
  readonly destinations: readonly string[]
}

/** Returns an entry for each ID. */
export async function readOutcomes(
  executor: SqlExecutor,
  schema: string,
  consumers: readonly KnownConsumer[],
  ids: readonly string[],
): Promise<ReadonlyMap<string, EventOutcomes>> {
  const uniqueIds = [...new Set(ids)]
  const results = new Map<string, EventOutcomes>()
  for (let start = 0; start < uniqueIds.length && consumers.length > 0; start += IDS_PER_STATEMENT) {
    const page = await readPage(executor, schema, consumers, uniqueIds.slice(start, start + IDS_PER_STATEMENT))
    page.forEach((result, id) => results.set(id, result))
  }
  return results
}

async function readPage(
  executor: SqlExecutor,
  schema: string,
  consumers: readonly KnownConsumer[],
  ids: readonly string[],
): Promise<ReadonlyMap<string, EventOutcomes>> {
  const names = consumers.map(({ name }) => name)
  const [deliveryRows, factRows] = await Promise.all([
    readDestinations(executor, schema, ids),
    readFacts(executor, schema, names, ids),
  ])
  const deliveriesById = Map.groupBy(deliveryRows, (row) => text(row, 'id'))
  const factsById = groupFacts(factRows)
  const findOutcome = (id: string, name: string): ConsumerOutcome | null => {
    const facts = factsById.get(id)?.get(name)
    return facts === undefined ? null : resolveOutcome(name, facts)
  }

  // Most events have an outcome by now, so only the others need the slower check.
  const checkOpenEvents = async (consumer: KnownConsumer) => {
    const openIds = ids.filter(
      (id) => hasDeclaredType(consumer, deliveriesById.get(id) ?? []) && findOutcome(id, consumer.name) === null,
    )
    const unhandled = await findUnhandled(executor, schema, consumer, openIds)
    return { name: consumer.name, unhandled, stateless: openIds.filter((id) => !unhandled.has(id)) }
  }
  const checks = await Promise.all(consumers.map(checkOpenEvents))
  const unhandledIds = new Map(checks.map(({ name, unhandled }) => [name, unhandled]))

  // Read these again so that an event that was handled in between isn't left without a state.
  const statelessIds = [...new Set(checks.flatMap(({ stateless }) => stateless))]
  if (statelessIds.length > 0) {
    for (const [id, facts] of groupFacts(await readFacts(executor, schema, names, statelessIds))) {
      factsById.set(id, facts)
    }
  }

  const resolveEvent = (id: string): EventOutcomes => ({
    outcomes: names.flatMap(
      (name) =>
        findOutcome(id, name) ?? (unhandledIds.get(name)?.has(id) === true ? buildPlainOutcome(name, 'unhandled') : []),
    ),
    facts: factsById.get(id) ?? new Map(),
    destinations: (deliveriesById.get(id) ?? []).map((row) => text(row, 'destination')),
  })
  return new Map(ids.map((id) => [id, resolveEvent(id)]))
}

function hasDeclaredType({ types }: KnownConsumer, deliveryRows: readonly SqlRow[]): boolean {
  return deliveryRows.some((row) => types.some(({ eventType }) => eventType === textOrNull(row, 'event_type')))
}

/** Groups the rows by event ID and then by consumer. */
function groupFacts(rows: readonly SqlRow[]): Map<string, EventOutcomes['facts']> {
  const groupByConsumer = (eventRows: readonly SqlRow[]): EventOutcomes['facts'] => {
    const rowsByName = Map.groupBy(eventRows, (row) => text(row, 'consumer'))
    return new Map(rowsByName.entries().map(([name, consumerRows]) => [name, toFacts(consumerRows)]))
  }

  const rowsById = Map.groupBy(rows, (row) => text(row, 'id'))
  return new Map(rowsById.entries().map(([id, eventRows]) => [id, groupByConsumer(eventRows)]))
}

function toFacts(rows: readonly SqlRow[]): ConsumerFacts {
  const { entries = [], failures = [] } = Object.groupBy(rows, (row) =>
    row['error_code'] === null ? 'entries' : 'failures',
  )
  return {
    entries: entries.map((row) => ({ replayId: text(row, 'replay_id'), handledAtUs: integer(row, 'at_us') })),
    failures: failures.map((row) => ({
      replayId: text(row, 'replay_id'),
      attempts: integer(row, 'attempts'),
      firstAtMs: integer(row, 'first_ms'),
      lastAtMs: Math.floor(integer(row, 'at_us') / 1000),
      gaveUp: boolean(row, 'gave_up'),
      errorCode: text(row, 'error_code'),
      location: textOrNull(row, 'location'),
    })),
  }
}

/** Reads the failures and the inbox in one snapshot so that a handled event can't look like a failing one. */
async function readFacts(
  executor: SqlExecutor,
  schema: string,
  names: readonly string[],
  ids: readonly string[],
): Promise<readonly SqlRow[]> {
  const query = await createQuery(executor, schema)
  const { outbox, dialect, bind, read } = query
  const failureColumns = 'event_id, consumer, replay_id, attempts, first_at, last_at, gave_up, error_code, location'

  // LIMIT forces one lookup per consumer and event, whereas a join could scan the whole inbox.
  const sql = `SELECT
      CONCAT(s.event_id, '') AS id, s.consumer, s.replay_id, ${dialect.toMicroseconds('s.last_at')} AS at_us,
      s.attempts, s.gave_up, s.error_code, s.location, ${dialect.milliseconds('s.first_at', 'first_ms')}
    FROM ${buildListedRowsSql(query, 'consumer_failures', failureColumns, ids)}
    UNION ALL
    SELECT e.item, c.item, i.replay_id, ${dialect.toMicroseconds('i.handled_at')}, NULL, NULL, NULL, NULL, NULL
    FROM ${dialect.textList(bind(JSON.stringify(names)), 'c')}
    CROSS JOIN ${dialect.textList(bind(JSON.stringify(ids)), 'e')}
    CROSS JOIN LATERAL (
      SELECT /*+ INDEX(r PRIMARY) */ r.replay_id, r.handled_at
      FROM ${outbox}.inbox_events r
      WHERE r.consumer = c.item AND r.event_id = e.item
      ORDER BY r.replay_id
      LIMIT 1000
    ) i
    ORDER BY 1, 2, 3, 7`
  return read(sql, ['id', 'consumer', 'replay_id', 'error_code'])
}

async function readDestinations(
  executor: SqlExecutor,
  schema: string,
  ids: readonly string[],
): Promise<readonly SqlRow[]> {
  const query = await createQuery(executor, schema)
  const selectFrom = (table: 'receipts' | 'queue'): string =>
    `SELECT CONCAT(s.event_id, '') AS id, s.destination, s.event_type
    FROM ${buildListedRowsSql(query, table, 'event_id, destination, event_type', ids)}`

  return query.read(`${selectFrom('receipts')} UNION ${selectFrom('queue')} ORDER BY 1, 2`, ['id', 'destination'])
}

async function findUnhandled(
  executor: SqlExecutor,
  schema: string,
  consumer: KnownConsumer,
  ids: readonly string[],
): Promise<ReadonlySet<string>> {
  if (ids.length === 0) {
    return new Set()
  }

  const query = await createQuery(executor, schema)
  const rows = await query.read(`SELECT DISTINCT CONCAT(s.event_id, '') AS id
    FROM ${buildListedRowsSql(query, 'receipts', 'event_id, destination, at, outcome, replay_id, event_type', ids)}
    WHERE ${buildIsUnhandledSql(query, consumer)}`)
  return new Set(rows.map((row) => text(row, 'id')))
}
