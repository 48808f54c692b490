// Finds the named consumers whose inbox is in the outbox's schema.
import type { DeclaredConsumer } from '../../core/model/consumer-declaration.js'
import type { SqlExecutor } from '../../core/ports/index.js'
import { listOtherQueues, readConsumerQueues } from '../actions/consumer-queues.js'
import { MIN_INBOX_RETENTION_SECONDS } from '../actions/missed-events.js'
import { resolveEngine } from '../engine.js'
import { readConsumerDeclaration, readConsumerPositions } from '../monitor/consumer-store.js'
import { readDatabaseNowMs } from '../monitor/doctor.js'
import { integerOrNull, text } from '../shared/row.js'
import { createQuery } from './query.js'

/** A consumer that's declared in `alarms.consumers`, or that has recorded an event or a failure. */
export interface KnownConsumer {
  readonly name: string
  /** The declared types. An undeclared consumer has none, so no event is waiting for it. */
  readonly types: DeclaredConsumer['types']
  /** How long the consumer has to record a delivery before it counts as missed. */
  readonly missedAfterMs: number
  /** The monitor found a record for each earlier delivery, so a missing one has been pruned. */
  readonly prunedUntilMs: number
  /** Whether a route sends events to a destination with the consumer's name, as with `addConsumer`. */
  readonly hasOwnRoute: boolean
  /** The other consumers' queues. An event that's addressed to one of them isn't meant for this one. */
  readonly otherQueues: readonly string[]
  /** The time of the newest inbox record. */
  readonly lastRecordMs: number | null
}

/** Returns the consumers sorted by name, or none if the schema has no inbox. */
export async function readKnownConsumers(executor: SqlExecutor, schema: string): Promise<readonly KnownConsumer[]> {
  // Querying a missing table would log a server error every time the console refreshes.
  const { migration } = await resolveEngine(executor)
  const { rows: tables } = await executor.execute(migration.tables(schema))
  if (!tables.some((row) => text(row, 'name') === 'inbox_events')) {
    return []
  }

  const [declaration, positions, nowMs, records, routedNames, queues] = await Promise.all([
    readConsumerDeclaration(executor, schema),
    readConsumerPositions(executor, schema),
    readDatabaseNowMs(executor),
    readRecordPeriods(executor, schema),
    readRoutedNames(executor, schema),
    readConsumerQueues(executor, schema),
  ])
  const declaredTypes = new Map(declaration?.consumers.map(({ name, types }) => [name, types]))

  return [...new Set([...declaredTypes.keys(), ...records.keys()])].toSorted().map((name) => {
    const checkedUntilMs = positions.find(({ consumer }) => consumer === name)?.atMs ?? 0
    const { firstMs = null, lastMs = null } = records.get(name) ?? {}
    return {
      name,
      types: declaredTypes.get(name) ?? [],
      missedAfterMs: (declaration?.afterSeconds ?? 0) * 1000,
      prunedUntilMs: Math.min(checkedUntilMs, firstMs ?? Infinity, nowMs - MIN_INBOX_RETENTION_SECONDS * 1000),
      hasOwnRoute: routedNames.includes(name),
      otherQueues: listOtherQueues(queues, name),
      lastRecordMs: lastMs,
    }
  })
}

/** Reads each name in the inbox or the failures, with the times of its oldest and newest inbox record. */
async function readRecordPeriods(
  executor: SqlExecutor,
  schema: string,
): Promise<ReadonlyMap<string, Readonly<Record<'firstMs' | 'lastMs', number | null>>>> {
  const { outbox, dialect, read } = await createQuery(executor, schema)
  // Unless ORDER BY names both of the index's columns, MySQL sorts all of a consumer's records.
  const selectRecordMs = (direction: string): string => `(
    SELECT /*+ INDEX(i inbox_events_handled_at) */ ${dialect.milliseconds('i.handled_at', 'at_ms')}
    FROM ${outbox}.inbox_events i
    WHERE i.consumer = n.consumer
    ORDER BY i.consumer ${direction}, i.handled_at ${direction}
    LIMIT 1
  )`
  const names = `SELECT c.consumer FROM (${dialect.consumers(outbox, 'inbox_events')}) c
    UNION
    SELECT c.consumer FROM (${dialect.consumers(outbox, 'consumer_failures')}) c`

  const rows = await read(`SELECT n.consumer, ${selectRecordMs('ASC')} AS first_ms, ${selectRecordMs('DESC')} AS last_ms
    FROM (${names}) n
    WHERE n.consumer IS NOT NULL`)
  return new Map(
    rows.map((row) => [
      text(row, 'consumer'),
      { firstMs: integerOrNull(row, 'first_ms'), lastMs: integerOrNull(row, 'last_ms') },
    ]),
  )
}

async function readRoutedNames(executor: SqlExecutor, schema: string): Promise<readonly string[]> {
  const { outbox, read } = await createQuery(executor, schema)
  const rows = await read(`SELECT DISTINCT r.destination FROM ${outbox}.routes r`)
  return rows.map((row) => text(row, 'destination'))
}
