import { isInboxTable, type ChangedKey, type Definitions } from '../schema/definitions.js'
import type { IndexDefinition, SchemaStatement } from '../schema/statements.js'

/** Compares the primary keys and unique indexes that the statements create. Skips missing tables and indexes. */
export function findChangedKeys(
  statements: readonly SchemaStatement[],
  expected: Definitions,
  installed: Definitions,
): readonly ChangedKey[] {
  return statements.flatMap(listKeys).flatMap((key) => {
    const { table, name, isPrimary } = key
    const entry = isPrimary ? `primary key ${table}` : `index ${table}.${name}`
    const expectedKey = expected.get(entry)
    const actual = installed.get(entry)
    if (expectedKey === undefined || !installed.has(`table ${table}`) || (actual === undefined && !isPrimary)) {
      return []
    }

    // Any index that rejects the same rows keeps the guarantee, such as a unique index next to a surrogate primary key.
    // A `_restored` index doesn't count. It's left by an unfinished fix, so the old key may still reject valid rows.
    const isSubstitute = (other: string): boolean => other.startsWith(`index ${table}.`) && !other.endsWith('_restored')
    const isEnforced = [...installed].some(
      ([other, value]) => value === expectedKey && (other === entry || isSubstitute(other)),
    )
    const isPartitioned = installed.get(`table ${table}`) === 'partitioned'
    return isEnforced ? [] : [{ ...key, expected: expectedKey, actual, isPartitioned }]
  })
}

/** A unique key on only part of an inbox's key. It rejects valid records even if the table also has the whole key. */
export interface NarrowKey {
  /** The key that the table should have. */
  readonly key: ChangedKey
  /** The name of the narrow index, or undefined if it's the primary key. */
  readonly index: string | undefined
}

export function findNarrowKeys(
  statements: readonly SchemaStatement[],
  expected: Definitions,
  installed: Definitions,
): readonly NarrowKey[] {
  const inboxKeys = statements.flatMap(listKeys).filter(({ table }) => isInboxTable(table, installed))

  return inboxKeys.flatMap((key) => {
    const primaryKeyEntry = `primary key ${key.table}`
    const indexPrefix = `index ${key.table}.`
    const expectedKey = expected.get(primaryKeyEntry) ?? ''
    const isPartitioned = installed.get(`table ${key.table}`) === 'partitioned'

    return [...installed]
      .filter(([entry]) => entry === primaryKeyEntry || entry.startsWith(indexPrefix))
      .filter(([, actual]) => isNarrower(actual, expectedKey))
      .map(([entry, actual]) => ({
        key: { ...key, expected: expectedKey, actual, isPartitioned },
        index: entry === primaryKeyEntry ? undefined : entry.slice(indexPrefix.length),
      }))
  })
}

/** Ignores a key with a condition, which might only cover rows that can't conflict. */
function isNarrower(actual: string, expected: string): boolean {
  const parseColumns = (key: string): readonly string[] => /^UNIQUE \((.*)\)/.exec(key)?.[1]?.split(', ') ?? []
  const columns = parseColumns(actual)
  const expectedColumns = parseColumns(expected)
  if (columns.length === 0 || actual.includes(' WHERE ')) {
    return false
  }

  // A MySQL key can cover only a column's prefix, as in `event_id(10)`.
  const isWithinKey = columns.every((column) => expectedColumns.includes(column.replace(/\(\d+\)$/, '')))
  return isWithinKey && expectedColumns.some((column) => !columns.includes(column))
}

function listKeys({
  name,
  primaryKey,
  indexes = [],
}: SchemaStatement): readonly (IndexDefinition & { readonly isPrimary: boolean })[] {
  const keys = indexes.filter(({ isUnique }) => isUnique).map((index) => ({ ...index, isPrimary: false }))
  if (primaryKey !== undefined) {
    keys.unshift({ table: name, name: '', isUnique: true, definition: primaryKey, isPrimary: true })
  }
  return keys
}
