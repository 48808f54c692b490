import type { Engine } from '../shared/engine-port.js'
import type { Catalog } from '../schema/port.js'
import type { ColumnDefinition, SchemaStatement } from '../schema/statements.js'

/** Schema drift that must be fixed manually because the fix can rewrite a table or lose data. */
export interface SchemaProblem {
  readonly problem: string
  /** The SQL that fixes the problem. */
  readonly cure: string
  /** The name of the index, if the problem is that the migration couldn't build it. */
  readonly unbuiltIndex?: string
}

/**
 * Compares the existing tables with their definitions. Additional indexes, optional columns and wider text types are
 * allowed.
 */
export function findAlteredTables(
  engine: Engine,
  schema: string,
  statements: readonly SchemaStatement[],
  catalog: Catalog,
): readonly SchemaProblem[] {
  const problems: SchemaProblem[] = []
  const allColumns = statements.flatMap(({ columns = [] }) => columns)

  for (const { kind, name: table, columns: originalColumns, primaryKey } of statements) {
    if (kind !== 'table' || originalColumns === undefined || !catalog.has(`table ${table}`)) {
      continue
    }

    const report = (problem: string, clause: string): void => {
      problems.push({ problem, cure: `ALTER TABLE ${engine.quoted(schema)}.${table} ${clause}` })
    }

    const columns = allColumns.filter((column) => column.table === table)
    for (const column of columns) {
      const { name } = column
      const actualDefinition = catalog.get(`column ${table}.${name}`)
      const actualType = actualDefinition === undefined ? undefined : parseType(actualDefinition)
      const difference = actualDefinition === undefined ? undefined : compareColumn(column, actualDefinition)
      if (difference !== undefined) {
        report(`column ${table}.${name} ${difference}`, engine.migration.restoreColumn(column, actualType))
      }

      // Columns added by later migrations have separate statements, so the migrator can restore them automatically.
      if (actualDefinition === undefined && originalColumns.includes(column)) {
        report(`column ${table}.${name} is missing`, engine.migration.restoreColumn(column, actualType))
      }
    }

    for (const [key, actualDefinition] of catalog) {
      const name = key.startsWith(`column ${table}.`) ? key.slice(`column ${table}.`.length) : undefined
      if (
        name === undefined ||
        !actualDefinition.endsWith(' NOT NULL') ||
        columns.some((column) => column.name === name)
      ) {
        continue
      }

      report(
        `column ${table}.${name} is not part of the outbox and is NOT NULL with no default, so inserts fail`,
        `ALTER COLUMN ${/^[a-z_][a-z\d_]*$/.test(name) ? name : '<column>'} SET DEFAULT <value>`,
      )
    }

    // This catalog key only exists on MySQL, for case-insensitive collations.
    const collation = columns
      .map(({ name }) => catalog.get(`collation ${table}.${name}`))
      .find((value) => value !== undefined)
    if (collation !== undefined) {
      const fix = 'CONVERT TO CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin'
      report(`table ${table} uses the case-insensitive collation ${collation}, so different keys can collide`, fix)
    }

    if (primaryKey !== undefined && !catalog.has(`primary key ${table}`)) {
      report(`table ${table} has no primary key`, `ADD PRIMARY KEY ${primaryKey}`)
    }

    const storage = catalog.get(`storage engine ${table}`)
    if (storage !== undefined && storage !== 'InnoDB') {
      report(`table ${table} uses ${storage} but must use InnoDB`, 'ENGINE = InnoDB')
    }
  }

  return [...problems, ...findNonUnicodeRoutines(engine.quoted(schema), catalog)]
}

/**
 * On MySQL, routines that 0.1.0 created from a latin1 or utf8mb3 database reject characters outside that character set.
 */
function findNonUnicodeRoutines(outbox: string, catalog: Catalog): readonly SchemaProblem[] {
  const drops = [...catalog]
    .filter(([key]) => key.startsWith('not unicode '))
    .map(([key, kind]) => `DROP ${kind} ${outbox}.${key.replace('not unicode ', '')}`)
  if (drops.length === 0) {
    return []
  }

  const problem =
    'routines installed by 0.1.0 do not accept utf8mb4 text; stop the writers, drop these routines and migrate again'
  return [{ problem, cure: drops.join('; ') }]
}

function parseType(actualDefinition: string): string {
  return actualDefinition.replace(' NOT NULL', '').replace(' DEFAULT', '')
}

function compareColumn(column: ColumnDefinition, actualDefinition: string): string | undefined {
  const type = parseType(actualDefinition)
  if (type !== column.type && !(getTextCapacity(type) >= getTextCapacity(column.type))) {
    return `has type ${type} but must be ${column.type}`
  }
  if (actualDefinition.includes(' NOT NULL') && column.isNullable) {
    return 'is NOT NULL but must allow nulls'
  }
  if (!actualDefinition.endsWith(' DEFAULT') && (column.default ?? column.identity) !== undefined) {
    return 'is missing its default'
  }
  return undefined
}

/** The number of characters that a text type holds, or NaN for any other type. */
function getTextCapacity(type: string): number {
  const capacities: Readonly<Record<string, number>> = { text: 2 ** 16, mediumtext: 2 ** 24, longtext: 2 ** 32 }
  return capacities[type] ?? Number(/^(?:var)?char\((\d+)\)$/.exec(type)?.[1])
}
