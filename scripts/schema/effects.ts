// Detects what each SQL statement creates by running it and comparing the catalog before and after.
import { engines } from '../../src/store/engine.js'
import type { SqlSource, SqlSources } from '../../src/store/schema-files.js'
import type { StatementEffect } from '../../src/store/schema/statements.js'
import type { EngineName } from '../../src/store/shared/engine-name.js'
import type { ScratchSchema, Snapshot } from './catalog.js'

export interface Installation {
  /** The effects of each file's statements, by its path. */
  readonly effects: ReadonlyMap<string, readonly StatementEffect[]>
  /** The schema after the last statement. */
  readonly snapshot: Snapshot
}

/** Installs the outbox and the inbox in an empty schema. */
export async function install(engine: EngineName, sources: SqlSources, scratch: ScratchSchema): Promise<Installation> {
  const { migration } = engines[engine]
  for (const sql of migration.bootstrap('outbox', new Map())) {
    await scratch.sql.query(sql)
  }

  // A view can be created only after the functions that it calls.
  const hasView = ({ text }: SqlSource): boolean => text.includes('CREATE OR REPLACE VIEW')
  const functions = sources.functions.toSorted((a, b) => Number(hasView(a)) - Number(hasView(b)))

  const effects = new Map<string, readonly StatementEffect[]>()
  let snapshot = await readSnapshot(scratch)
  for (const { path, text } of [...sources.migrations, ...functions, ...sources.grants, ...sources.inbox]) {
    const fileEffects: StatementEffect[] = []
    for (const sql of migration.split(text)) {
      try {
        const seededTable = await runStatement(scratch, sql, fileEffects)
        const before = snapshot
        snapshot = await refreshSnapshot(sql, before, scratch)
        // Treat seeding a table as part of creating it. Afterward, `RequiredState` maintains those rows.
        fileEffects.push(
          seededTable === undefined ? detectEffect(sql, before, snapshot) : { kind: 'table', name: seededTable },
        )
      } catch (cause) {
        throw new Error(`${engine}/${path}, statement ${fileEffects.length + 1}: ${(cause as Error).message}`, {
          cause,
        })
      }
    }
    effects.set(path, fileEffects)
  }
  return { effects, snapshot }
}

const readSnapshot = async ({ read }: ScratchSchema): Promise<Snapshot> => ({
  tables: await read.tables(),
  columns: await read.columns(),
  indexes: await read.indexes(),
  objects: await read.objects(),
  grants: await read.grants(),
})

/**
 * Rereads only the affected part of the catalog after creating a routine or granting a privilege. Most statements do
 * one of these, so full reads would dominate the run time.
 */
async function refreshSnapshot(sql: string, before: Snapshot, scratch: ScratchSchema): Promise<Snapshot> {
  if (sql.startsWith('GRANT ')) {
    return { ...before, grants: await scratch.read.grants() }
  }
  if (/^CREATE (OR REPLACE )?(FUNCTION|PROCEDURE) /.test(sql)) {
    return { ...before, objects: await scratch.read.objects() }
  }
  return readSnapshot(scratch)
}

/** Runs a statement. Returns the table that it filled, if an earlier statement of its file created that table. */
async function runStatement(
  scratch: ScratchSchema,
  sql: string,
  earlierEffects: readonly StatementEffect[],
): Promise<string | undefined> {
  const listEmptyTables = async (): Promise<readonly string[]> => {
    const empty: string[] = []
    for (const { kind, name } of earlierEffects) {
      if (kind === 'table' && (await scratch.sql.query(`SELECT 1 FROM outbox.${name} LIMIT 1`)).length === 0) {
        empty.push(name)
      }
    }
    return empty
  }

  const before = await listEmptyTables()
  // PostgreSQL allows this statement only in a transaction, where it changes nothing.
  if (!sql.startsWith('LOCK TABLE')) {
    await scratch.sql.query(sql)
  }

  const after = await listEmptyTables()
  return before.find((name) => !after.includes(name))
}

function detectEffect(sql: string, before: Snapshot, after: Snapshot): StatementEffect {
  const findAdded = <Item>(
    list: (snapshot: Snapshot) => readonly Item[],
    key: (item: Item) => unknown,
  ): readonly Item[] => {
    const existingKeys = new Set(list(before).map((item) => JSON.stringify(key(item))))
    return list(after).filter((item) => !existingKeys.has(JSON.stringify(key(item))))
  }
  const identity = (item: object): object => item

  if (sql.startsWith('GRANT ')) {
    return { kind: 'other', name: '', grants: findAdded(({ grants }) => grants, identity) }
  }

  const toQualifiedName = ({ table, name }: { readonly table: string; readonly name: string }): string =>
    `${table}.${name}`
  const tables = findAdded(
    ({ tables }) => tables,
    ({ name }) => name,
  )
  const columns = findAdded(({ columns }) => columns, toQualifiedName)
  const indexes = findAdded(({ indexes }) => indexes, toQualifiedName)
  const objects = findAdded(({ objects }) => objects, identity)

  const effects: readonly StatementEffect[] =
    tables.length > 0
      ? tables.map(({ name, primaryKey }) => ({ kind: 'table', name, primaryKey, columns, indexes }))
      : [
          ...columns.map((column) => ({ kind: 'column' as const, name: toQualifiedName(column), columns: [column] })),
          ...indexes.map((index) => ({ kind: 'index' as const, name: toQualifiedName(index), indexes: [index] })),
          ...objects.map(({ kind, name, firesAlwaysOn }) => ({ kind, name, enablesAlwaysOn: firesAlwaysOn })),
        ]
  if (effects.length > 1) {
    const names = effects.map(({ kind, name }) => `${kind} ${name}`).join(', ')
    throw new Error(`it creates ${names}. Give each a statement of its own, so that the migrator can restore it.`)
  }
  return effects[0] ?? { kind: 'other', name: '' }
}
