// Compares the columns of an inbox that shares the outbox's schema.
import { OutboxError } from '../../core/model/errors.js'
import { isInboxTable, type Definitions } from '../schema/definitions.js'
import { findAlteredTables, type SchemaProblem } from './altered-tables.js'
import type { Drift } from './drift-text.js'
import { readCatalog, type MigrationTarget } from './installed-schema.js'

/** Returns at most one warning. It's never a failure, because an inbox that an ORM created can have other types. */
export async function findAlteredInbox(inbox: MigrationTarget, installed: Definitions): Promise<readonly Drift[]> {
  const problems: SchemaProblem[] = []
  for (const { kind, name, columns } of inbox.statements) {
    if (kind === 'table' && columns !== undefined && isInboxTable(name, installed)) {
      problems.push(...(await compareTable(inbox, name).catch(ignoreUnreadable)))
    }
  }
  if (problems.length === 0) {
    return []
  }

  const differences = problems.map(({ problem }) => problem).join('; ')
  return [
    {
      problem: `the inbox differs from this release, so a consumer might fail or skip events: ${differences}`,
      isWarning: true,
      statements: problems.map(({ cure }) => cure),
      precaution: 'stop the consumers, because the fix can block them while it rewrites the table',
    },
  ]
}

async function compareTable(inbox: MigrationTarget, table: string): Promise<readonly SchemaProblem[]> {
  const { context, engine } = inbox
  // `findChangedKeys` reports a missing primary key, unless another index rejects the same rows.
  const statements = inbox.statements
    .filter(({ name }) => name === table || name.startsWith(`${table}.`))
    .map((statement) => ({ ...statement, primaryKey: undefined }))
  const problems = findAlteredTables(engine, context.schema, statements, await readCatalog({ ...inbox, statements }))

  // MySQL's catalog omits the columns that the user can't access, so check that they aren't just hidden.
  if (problems.length > 0) {
    const sql = `SELECT * FROM ${engine.quoted(context.schema)}.${table} LIMIT 0`
    await context.database.execute({ sql, repeatable: true }, context)
  }
  return problems
}

/** The inbox is optional, so a table that's locked or denied must not fail the outbox's check. */
function ignoreUnreadable(error: unknown): readonly SchemaProblem[] {
  if (error instanceof OutboxError) {
    return []
  }
  throw error
}
