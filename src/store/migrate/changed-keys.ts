import type { ChangedKey, Definitions } from '../schema/definitions.js'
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
