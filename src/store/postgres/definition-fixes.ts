import { toRoutineName, type ChangedDefinition, type Fix } from '../schema/definitions.js'
import type { MigrationEngine } from '../schema/port.js'
import type { IndexDefinition } from '../schema/statements.js'
import { becomeOwner } from './migration-session.js'
import { buildSearchPathFix } from './search-path.js'
import { quotedIdentifier, quotedSchema } from './sql-name.js'

export const restoreDefinition: MigrationEngine['restoreDefinition'] = (schema, change, statements): Fix => {
  const outbox = quotedSchema(schema)
  const { attribute, object, expected } = change
  const [table = '', name = ''] = object.split('.')

  switch (attribute) {
    case 'trigger':
      return atomically([
        `DROP TRIGGER ${name} ON ${outbox}.${table}`,
        expected.replaceAll(/ (ON|FUNCTION) /g, `$&${outbox}.`),
        `ALTER TABLE ${outbox}.${table} ENABLE ALWAYS TRIGGER ${name}`,
      ])
    case 'firing':
      return atomically([`ALTER TABLE ${outbox}.${table} ENABLE ALWAYS TRIGGER ${name}`])
    case 'body': {
      const routine = statements.find(
        (statement) => statement.kind === 'routine' && statement.name === toRoutineName(object),
      )
      const sql = routine?.sql.replace(/^CREATE (OR REPLACE )?FUNCTION /, `CREATE OR REPLACE FUNCTION ${outbox}.`) ?? ''
      return { statements: [sql.replaceAll(/(--.*|\s)+/g, ' ')] }
    }
    case 'security':
    case 'search path':
      return { statements: [alterFunction(schema, change)] }
    case 'cache':
      return atomically([`ALTER SEQUENCE ${outbox}.${object} CACHE ${expected}`])
    case 'persistence':
      return {
        statements: [`ALTER ${object.replace(' ', ` ${outbox}.`)} SET LOGGED`],
        precaution: 'stop the services, consumers and relays, because SET LOGGED blocks them while it rewrites a table',
      }
    case 'row security':
      return atomically([`ALTER TABLE ${outbox}.${object} DISABLE ROW LEVEL SECURITY`])
    case 'visibility':
      // Only MySQL has invisible indexes.
      return { statements: [] }
  }
}

/** `ALTER FUNCTION` doesn't lock any table, and it keeps the function's other settings. */
export const planRoutineRepairs: NonNullable<MigrationEngine['planRoutineRepairs']> = (schema, changes) => [
  becomeOwner,
  ...changes.map((change) => alterFunction(schema, change)),
]

function alterFunction(schema: string, { attribute, object, expected, actual }: ChangedDefinition): string {
  const outbox = quotedSchema(schema)
  const alter = `ALTER FUNCTION ${outbox}.${object.replaceAll('outbox.', `${outbox}.`)}`
  if (attribute === 'security') {
    return `${alter} SECURITY ${expected}`
  }
  return `${alter} ${buildSearchPathFix(actual, schema, expected === 'inherited')}`
}

/** Builds the new index next to the old one so that the table always has a key, and writers only wait for the swap. */
export const restoreKey: MigrationEngine['restoreKey'] = (schema, key, installed) => {
  const outbox = quotedSchema(schema)
  const { table, name, definition, isPrimary } = key
  const newIndex = `${isPrimary ? `${table}_pkey` : name}_restored`

  const swap = isPrimary
    ? swapPrimaryKey(`${outbox}.${table}`, newIndex, installed.get(`primary key name ${table}`))
    : swapIndex(outbox, newIndex, key)
  const deleteDuplicates = `DELETE FROM ${outbox}.${table} earlier USING ${outbox}.${table} later WHERE ${buildDuplicateCondition(key)}`
  const statements = [
    ...(table.startsWith('inbox') ? [deleteDuplicates] : []),
    // A failed attempt leaves an invalid index behind.
    `DROP INDEX CONCURRENTLY IF EXISTS ${outbox}.${newIndex}`,
    `CREATE UNIQUE INDEX CONCURRENTLY ${newIndex} ON ${outbox}.${table} ${definition}`,
    ...atomically(swap).statements,
  ]
  return { statements }
}

export const dropIndex: MigrationEngine['dropIndex'] = (schema, table, name) =>
  atomically(buildDropIndex(quotedSchema(schema), table, quotedIdentifier(name)))

/** A unique index can belong to a constraint. */
function buildDropIndex(outbox: string, table: string, name: string): readonly string[] {
  return [`ALTER TABLE ${outbox}.${table} DROP CONSTRAINT IF EXISTS ${name}`, `DROP INDEX IF EXISTS ${outbox}.${name}`]
}

/** Returns the condition that matches an inbox record `earlier` if `later` is a newer record with the same key. */
function buildDuplicateCondition({ definition }: IndexDefinition): string {
  const columns = definition.slice(1, -1).split(', ')
  const conditions = columns.map((column) => `earlier.${column} = later.${column}`)
  return [...conditions, 'earlier.handled_at < later.handled_at'].join(' AND ')
}

function swapPrimaryKey(table: string, newIndex: string, oldConstraint: string | undefined): readonly string[] {
  const drop = oldConstraint === undefined ? '' : `DROP CONSTRAINT ${quotedIdentifier(oldConstraint)}, `
  return [
    `ALTER TABLE ${table} ${drop}ADD CONSTRAINT ${newIndex.replace(/_restored$/, '')} PRIMARY KEY USING INDEX ${newIndex}`,
  ]
}

function swapIndex(outbox: string, newIndex: string, { table, name }: IndexDefinition): readonly string[] {
  return [
    // By default, psql continues after a failed build.
    `ASSERT (SELECT indisvalid FROM pg_index WHERE indexrelid = to_regclass('${outbox}.${newIndex}'))`,
    ...buildDropIndex(outbox, table, name),
    `ALTER INDEX ${outbox}.${newIndex} RENAME TO ${name}`,
  ]
}

/**
 * A block is atomic in any client, including the Data API. Writers queue up behind a waiting lock, so it times out
 * quickly.
 */
function atomically(statements: readonly string[]): Fix {
  const block = `BEGIN SET LOCAL lock_timeout = '2s'; ${statements.join('; ')}; END`

  // The name of a user's index must not end the block.
  let tag = 'fix'
  while (block.includes(`$${tag}$`)) {
    tag += '_'
  }
  return { statements: [`DO $${tag}$ ${block} $${tag}$`] }
}
