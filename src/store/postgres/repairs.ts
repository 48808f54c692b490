import { SchemaError, SqlError } from '../../core/model/errors.js'
import type { MigrationContext, MigrationEngine, RequiredState } from '../schema/port.js'
import { columnSql } from '../schema/statements.js'
import { distinct } from './dialect.js'
import { quotedSchema } from './sql-name.js'

/**
 * Only drops an existing index if an interrupted concurrent build left it invalid, in which case queries don't use it.
 */
export const indexStatements: MigrationEngine['indexStatements'] = (
  schema,
  { table, name, isUnique, definition },
  catalog,
) => [
  ...(catalog.has(`invalid index ${name}`)
    ? [`DROP INDEX CONCURRENTLY IF EXISTS ${quotedSchema(schema)}.${name}`]
    : []),
  `CREATE ${isUnique ? 'UNIQUE ' : ''}INDEX CONCURRENTLY IF NOT EXISTS ${name} ON ${quotedSchema(schema)}.${table} ${definition}`,
]

/** If a build exceeds the Data API's 45-second timeout, it continues in the database and we poll until it finishes. */
export const buildIndex: MigrationEngine['buildIndex'] = async (context, statements) => {
  // Wait for any running index build first because two concurrent builds would deadlock.
  await waitForBuilds(context)
  for (const sql of statements) {
    await runConcurrently(context, sql)
  }
}

/** Stop waiting for an index build this long before the deadline to leave time for the rest of the migration. */
const RESERVE_MS = 30_000
/**
 * Lock timeout, deadlock and cancellation. The statement is no longer running, so the DROP or CREATE is safe to retry.
 */
const INTERRUPTED_SQL_STATES = ['55P03', '40P01', '57014']

async function runConcurrently(context: MigrationContext, sql: string): Promise<void> {
  for (;;) {
    try {
      await context.database.execute({ sql, repeatable: false, continueAfterTimeout: true }, context)
      return
    } catch (error) {
      if (!(error instanceof SqlError) || error.kind !== 'ambiguous') {
        throw error
      }
      if (!INTERRUPTED_SQL_STATES.includes(error.sqlState ?? '')) {
        return waitForBuilds(context)
      }
      if (context.deadline.remainingMs() < RESERVE_MS) {
        throw error
      }
      await context.clock.sleep(1_000)
    }
  }
}

async function waitForBuilds({ database, schema, clock, deadline }: MigrationContext): Promise<void> {
  const sql = `SELECT p.pid
    FROM pg_stat_progress_create_index p
    JOIN pg_class c ON c.oid = p.relid
    WHERE p.datname = current_database() AND c.relnamespace = to_regnamespace('${quotedSchema(schema)}')`

  while ((await database.execute({ sql, repeatable: true }, { deadline })).rows.length > 0) {
    if (deadline.remainingMs() < RESERVE_MS) {
      throw new SchemaError('an index build is still running; check its progress in pg_stat_progress_create_index')
    }
    await clock.sleep(500)
  }
}

/** `receipts.seq` isn't indexed, so only search this many of the newest receipts for its maximum. */
const RECENT_RECEIPTS = 10_000

export const requiredState: MigrationEngine['requiredState'] = async ({ schema }, readHighestSeq) => {
  const outbox = quotedSchema(schema)
  // Advance any sequence that's behind its table. Logical replication copies rows but not sequences, so new events
  // could otherwise be delivered before older events with the same key.
  const describeSequence = (name: string, highestUsed: string): RequiredState => {
    const isBehind = `(SELECT last_value + CAST(is_called AS integer) FROM ${outbox}.${name}) <= used.highest`
    const used = `(SELECT ${highestUsed} AS highest OFFSET 0) used`
    return {
      name: `the position of sequence ${name}`,
      isMissing: `SELECT ${isBehind} FROM ${used}`,
      restore: `SELECT setval('${outbox}.${name}', used.highest) AS position FROM ${used} WHERE ${isBehind}`,
    }
  }

  return [
    {
      name: 'the queue of events without a route',
      isMissing: `NOT EXISTS (SELECT 1 FROM ${outbox}.destinations WHERE name = '')`,
      restore: `INSERT INTO ${outbox}.destinations (name, configured) VALUES ('', false) ON CONFLICT DO NOTHING`,
    },
    describeSequence(
      'queue_seq',
      `greatest(
        CAST(${(await readHighestSeq()) ?? 'NULL'} AS bigint),
        (SELECT max(seq) FROM (SELECT seq FROM ${outbox}.receipts ORDER BY at DESC LIMIT ${RECENT_RECEIPTS}) recent))`,
    ),
    describeSequence('audit_id_seq', `(SELECT max(id) FROM ${outbox}.audit)`),
    describeSequence('refused_rows_id_seq', `(SELECT max(id) FROM ${outbox}.refused_rows)`),
    // Take the maximum per source so that the query can use the primary key.
    describeSequence(
      'held_rows_position_seq',
      `(SELECT max((SELECT max(h.position) FROM ${outbox}.held_rows h WHERE h.source = s.source))
        FROM (${distinct('source', `${outbox}.held_rows`, 'true')}) s)`,
    ),
    // Restoring a dump without privileges loses this grant, which makes lastval() fail after an INSERT into an adopted
    // table.
    {
      name: 'the privilege to read sequence kept_lastval',
      isMissing: `EXISTS (SELECT 1 FROM ${outbox}.adoptions WHERE state <> 'undone')
        AND NOT has_sequence_privilege('public', '${outbox}.kept_lastval', 'SELECT')`,
      restore: `GRANT SELECT ON SEQUENCE ${outbox}.kept_lastval TO PUBLIC`,
    },
  ]
}

export const restoreColumn: MigrationEngine['restoreColumn'] = (column, actualType) => {
  const { name, type, collation, identity } = column
  if (actualType === undefined) {
    return `ADD COLUMN ${name} ${columnSql(column)}`
  }

  const changeType = `TYPE ${type}${collation === undefined ? '' : ` COLLATE ${collation}`} USING CAST(${name} AS ${type})`
  return [
    // PostgreSQL rejects this clause if a trigger or view uses the column, even if the type stays the same.
    ...(actualType === type ? [] : [changeType]),
    ...(column.isNullable ? ['DROP NOT NULL'] : []),
    ...(column.default === undefined ? [] : [`SET DEFAULT ${column.default}`]),
    ...(identity === undefined ? [] : ['DROP IDENTITY IF EXISTS', `ADD ${identity}`]),
  ]
    .map((clause) => `ALTER COLUMN ${name} ${clause}`)
    .join(', ')
}
