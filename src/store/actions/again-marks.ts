// Decides which events of a `replay --again` get the mark. If a consumer hasn't recorded an event, the original might
// still be in its queue, and a marked copy would then take effect a second time. The queries aren't part of a routine
// because another user might own the inbox.
import type { SqlCallOptions, SqlExecutor, SqlParameter } from '../../core/ports/index.js'
import { resolveEngine } from '../engine.js'
import { nullIfUnreadable } from '../shared/check-schema.js'
import type { ActionFilter, OperatorAction } from '../shared/engine-port.js'
import { integer, text } from '../shared/row.js'
import { chooseIds } from './action-pages.js'
import { type ConsumerQueue, readConsumerQueues } from './consumer-queues.js'

/**
 * Returns the queues where a replay marks only the events that the consumer has recorded. There are none if the operator
 * specified IDs or this user can't read the inbox.
 */
export async function findCheckedQueues(
  executor: SqlExecutor,
  schema: string,
  { again, ids, to }: ActionFilter,
  options?: SqlCallOptions,
): Promise<readonly ConsumerQueue[]> {
  if (again !== true || ids !== undefined) {
    return []
  }

  const allQueues = (await readConsumerQueues(executor, schema, options).catch(nullIfUnreadable)) ?? []
  const queues = allQueues.filter(({ destination }) => destination === (to ?? destination))
  if (queues.length === 0) {
    return []
  }

  const { quoted } = await resolveEngine(executor, options)
  const sql = `SELECT consumer, event_id, replay_id FROM ${quoted(schema)}.inbox_events LIMIT 0`
  const result = await executor.execute({ sql, repeatable: true }, options).catch(nullIfUnreadable)
  return result === null ? [] : queues
}

/** Limits a replay's batch to the events that it selects now, and lists those that must be sent without the mark. */
export async function addUnmarkedEvents(
  executor: SqlExecutor,
  schema: string,
  batch: OperatorAction,
  queues: readonly ConsumerQueue[],
  options?: SqlCallOptions,
): Promise<OperatorAction> {
  const ids = batch.filter.ids ?? (await chooseIds(executor, schema, batch, options))
  // Setting `part` omits the IDs from the audited filter.
  const listedBatch = { ...batch, filter: { ...batch.filter, ids, part: {} } }

  const { quoted, dialect, operations } = await resolveEngine(executor, options)
  const outbox = quoted(schema)
  const selection = operations.chosen(schema, listedBatch)
  const parameters: Record<string, SqlParameter> = { ...selection.parameters }
  const queueRows = queues.map(({ destination, consumer }, index) => {
    parameters[`queue_${index}`] = destination
    parameters[`consumer_${index}`] = consumer.name
    return { isTarget: `c.destination = :queue_${index}`, index, consumer }
  })
  const byQueue = (getValue: (row: (typeof queueRows)[number]) => string | number): string =>
    `CASE ${queueRows.map((row) => `WHEN ${row.isTarget} THEN ${getValue(row)}`).join(' ')} END`

  // ORDER BY keeps PostgreSQL on the primary key. The other index would read all of the consumer's records.
  const isUnrecorded = `(
      SELECT /*+ INDEX(i PRIMARY) */ 1
      FROM ${outbox}.inbox_events i
      WHERE i.consumer = ${byQueue(({ index }) => `:consumer_${index}`)} AND i.event_id = CONCAT(c.id, '')
      ORDER BY i.replay_id
      LIMIT 1
    ) IS NULL`
  // A consumer that once had no name also skips the events that it recorded then, which was before it was declared.
  const declaredMs = byQueue(({ consumer }) => Math.trunc(Math.min(...consumer.types.map(({ sinceMs }) => sinceMs))))
  const isUnrecordedWithoutName = (await hasUnnamedRecords(executor, schema, options))
    ? dialect.notExists(
        `${outbox}.inbox i WHERE i.event_id = CONCAT(c.id, '') AND (i.handled_at < ${dialect.timestamp(declaredMs)}) IS TRUE`,
      )
    : 'TRUE'

  // Return the queue's position instead of its name to stay below the Data API's response limit.
  const sql = `SELECT CONCAT(c.id, '') AS id, ${byQueue(({ index }) => index)} AS n
    FROM (${selection.sql}) c
    WHERE ${byQueue(() => 1)} = 1
      AND ${isUnrecorded}
      AND ${isUnrecordedWithoutName}`
  const { rows } = await executor.execute({ sql, parameters, repeatable: true }, options)

  const unmarked = queues.map(({ destination }, index) => ({
    destination,
    ids: rows.filter((row) => integer(row, 'n') === index).map((row) => text(row, 'id')),
  }))
  return { ...listedBatch, unmarked }
}

async function hasUnnamedRecords(executor: SqlExecutor, schema: string, options?: SqlCallOptions): Promise<boolean> {
  const { quoted } = await resolveEngine(executor, options)
  const sql = `SELECT event_id FROM ${quoted(schema)}.inbox ORDER BY handled_at LIMIT 1`
  const result = await executor.execute({ sql, repeatable: true }, options).catch(nullIfUnreadable)
  return result !== null && result.rows.length > 0
}
