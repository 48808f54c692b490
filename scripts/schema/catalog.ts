import type { PlainSql } from '../../src/local/server/contract.js'
import type { Grant } from '../../src/store/schema/grants.js'
import type { ColumnDefinition, IndexDefinition } from '../../src/store/schema/statements.js'

/** The contents of the `outbox` schema at a point in time. */
export interface Snapshot {
  readonly tables: readonly Table[]
  readonly columns: readonly ColumnDefinition[]
  readonly indexes: readonly IndexDefinition[]
  readonly objects: readonly OtherObject[]
  readonly grants: readonly Grant[]
}

export interface Table {
  readonly name: string
  /** The columns in parentheses. */
  readonly primaryKey?: string | undefined
  readonly isUnlogged?: boolean | undefined
  /** The clause with its storage parameters. */
  readonly options?: string | undefined
}

export interface OtherObject {
  readonly kind: 'sequence' | 'view' | 'routine' | 'trigger'
  readonly name: string
  /** Describes it in one line, such as a routine's parameters and result. */
  readonly signature: string
  /** Changes when the object is replaced. */
  readonly fingerprint?: string | undefined
  /** The table of a PostgreSQL trigger that fires in the replica role too. */
  readonly firesAlwaysOn?: string | undefined
}

/** An empty `outbox` schema on a dedicated server. */
export interface ScratchSchema {
  readonly url: string
  /** Runs statements in one session, which has the settings of a migration. */
  readonly sql: Pick<PlainSql, 'query'>
  readonly read: { readonly [Part in keyof Snapshot]: () => Promise<Snapshot[Part]> }
  close(): Promise<void>
}

type Nullable<Item> = { readonly [Key in keyof Item]: Item[Key] | null }

/** Omits null properties to match the manifest format. */
export const withoutNulls = <Item extends object>(rows: readonly Nullable<Item>[]): readonly Item[] =>
  rows.map((row) => Object.fromEntries(Object.entries(row).filter(([, value]) => value !== null)) as Item)
