import type { Grant } from './grants.js'

export interface ColumnDefinition {
  readonly table: string
  readonly name: string
  /** The type as `Catalogue` spells it. */
  readonly type: string
  /** The collation, unless it is the default one. */
  readonly collation?: string | undefined
  readonly isNullable: boolean
  /** The SQL of the default value. */
  readonly default?: string | undefined
  /** The clause that numbers the rows, such as `AUTO_INCREMENT`. */
  readonly identity?: string | undefined
  /** Any other clause of the column, such as the expression that generates it. */
  readonly attributes?: string | undefined
  readonly checks?: readonly string[] | undefined
}

export interface IndexDefinition {
  readonly table: string
  readonly name: string
  readonly isUnique: boolean
  /** The columns in parentheses, with the access method before them and the condition after them, if any. */
  readonly definition: string
}

/** What a statement did to the catalogue when `npm run schema` ran it. */
export interface StatementEffect {
  /** What the statement creates. A statement of kind `other` is run whenever its file is, so it must be repeatable. */
  readonly kind: 'table' | 'column' | 'index' | 'sequence' | 'view' | 'routine' | 'trigger' | 'other'
  readonly name: string
  readonly columns?: readonly ColumnDefinition[] | undefined
  readonly indexes?: readonly IndexDefinition[] | undefined
  /** The columns of a table's primary key, in parentheses. */
  readonly primaryKey?: string | undefined
  /** Set to the table of a PostgreSQL trigger if the statement only makes it fire in the replica role too. */
  readonly enablesAlwaysOn?: string | undefined
  /** Set for a `GRANT`, which the migrator does not run as it stands. */
  readonly grants?: readonly Grant[] | undefined
}

export interface SchemaStatement extends StatementEffect {
  readonly sql: string
  /** Whether the file asks for this index to be built outside its transaction. */
  readonly isConcurrent?: boolean
  /** The catalogue key that exists only if the object has this very text, where the database can tell. */
  readonly fingerprint?: string
  /** Matches the names of older triggers that this one replaces. */
  readonly replaces?: RegExp
}

export const plainStatement = (sql: string): SchemaStatement => ({ sql, kind: 'other', name: '' })

/** The key under which the catalogue lists what a statement creates. */
export const catalogueKey = ({ kind, name }: StatementEffect): string => `${kind} ${name}`

/** Returns the SQL that follows a column's name in a table's definition. */
export function columnSql(column: ColumnDefinition): string {
  const { type, collation, identity, attributes, isNullable, checks = [] } = column
  return [
    type,
    ...(collation === undefined ? [] : [`COLLATE ${collation}`]),
    ...[identity, attributes].filter((clause) => clause !== undefined),
    ...(isNullable ? [] : ['NOT NULL']),
    ...(column.default === undefined ? [] : [`DEFAULT ${column.default}`]),
    ...checks,
  ].join(' ')
}

/** Makes a statement that creates a table, column, index or sequence do nothing if that exists. */
export function unlessExists({ kind, sql }: SchemaStatement): string {
  const keyword = kind === 'column' ? 'ADD COLUMN' : kind.toUpperCase()
  // The statement that inserts the first rows of a table has the table's kind too.
  const isDefinition = sql.startsWith('CREATE ') || kind === 'column'
  return isDefinition && !sql.includes('IF NOT EXISTS') ? sql.replace(keyword, `${keyword} IF NOT EXISTS`) : sql
}
