// Changes a consumer's inbox for an operator, and writes the audit log.
import type { SqlExecutor } from '../../core/ports/index.js'
import { resolveEngine } from '../engine.js'
import type { Repair } from '../shared/engine-port.js'
import { executeReadCommitted } from '../shared/read-committed.js'
import { text } from '../shared/row.js'
import { createQuery } from './query.js'
import type { ConsumerFilter } from './search.js'

export interface ConsumerChange extends Repair {
  readonly action: 'discard' | 'reopen'
  /** The operator's selection. A discard finishes a partly handled event only if the filter has `ids`. */
  readonly filter: ConsumerFilter
  readonly ids: readonly string[]
}

/** Changes events in one transaction, up to the first that a handler holds. Returns the IDs that changed. */
export async function applyConsumerChange(
  executor: SqlExecutor,
  schema: string,
  { action, filter, ids, ...audit }: ConsumerChange,
): Promise<ReadonlySet<string>> {
  // Each batch's entry lists only its own IDs.
  const auditedFilter = filter.ids === undefined ? filter : { ...filter, ids }
  await callRoutine(executor, schema, { action, filter: auditedFilter, ids }, audit)

  const { outbox, dialect, bind, read } = await createQuery(executor, schema)
  const rows = await read(`SELECT CONCAT(t.event_id, '') AS id
    FROM ${dialect.auditedEvents(outbox)}
    WHERE ${dialect.isListed('a.request', bind(JSON.stringify([audit.request])))}`)
  return new Set(rows.map((row) => text(row, 'id')))
}

/** Records that an operator is about to move a consumer's dead letters back to its queue. */
export function auditConsumerRetry(
  executor: SqlExecutor,
  schema: string,
  filter: { readonly consumer: string } & Readonly<Record<string, unknown>>,
  audit: Repair,
): Promise<void> {
  return callRoutine(executor, schema, { action: 'retry', filter, ids: [] }, audit)
}

async function callRoutine(
  executor: SqlExecutor,
  schema: string,
  change: { readonly action: string; readonly filter: { readonly consumer: string }; readonly ids: readonly string[] },
  { actor, reason, request }: Repair,
): Promise<void> {
  const { operations } = await resolveEngine(executor)
  const statement = operations.actForConsumer(schema, {
    action: `consumer-${change.action}`,
    consumer: change.filter.consumer,
    ids: JSON.stringify(change.ids),
    filter: JSON.stringify(change.filter),
    actor,
    reason,
    request,
  })
  await executeReadCommitted(executor, statement)
}
