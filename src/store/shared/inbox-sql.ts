// The parts of the inbox's SQL that are the same on both engines. Each parameter is named after its column.
import type { SqlStatement } from '../../core/ports/index.js'
import type { InboxRecord, InboxScope } from './inbox-port.js'

type Columns = Readonly<Record<string, string>>

export function inboxTableName({ consumer }: InboxScope): string {
  return consumer === undefined ? 'inbox' : 'inbox_events'
}

export function scopeColumns({ consumer }: InboxScope): Columns {
  return consumer === undefined ? {} : { consumer }
}

function getKeyColumns(record: InboxRecord): Columns {
  return { ...scopeColumns(record), event_id: record.eventId, replay_id: record.replayId }
}

export function insertColumns(record: InboxRecord): Columns {
  return { ...getKeyColumns(record), ...(record.writer !== undefined && { queue_arn: record.writer }) }
}

/** Returns `(a, b) VALUES (:a, :b)`. */
export function valuesClause(columns: Columns): string {
  const names = Object.keys(columns)
  return `(${names.join(', ')}) VALUES (${names.map((name) => `:${name}`).join(', ')})`
}

/** Returns `a = :a AND b = :b`, or `TRUE` for no columns. */
export function matchesAll(columns: Columns): string {
  const conditions = Object.keys(columns).map((name) => `${name} = :${name}`)
  return conditions.length === 0 ? 'TRUE' : conditions.join(' AND ')
}

export function selectRecord(table: string, record: InboxRecord, columns: string): SqlStatement {
  const parameters = getKeyColumns(record)
  return { sql: `SELECT ${columns} FROM ${table} WHERE ${matchesAll(parameters)}`, parameters, repeatable: true }
}
