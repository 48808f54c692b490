import { createHash } from 'node:crypto'
import type { IndexDefinition } from './statements.js'

/**
 * How the objects in a schema are defined. `npm run schema` records the same entries from a new installation, so the
 * values don't depend on the schema's name, the server's version or the session's settings.
 *
 * | Key | Value |
 * | --- | --- |
 * | `table <name>` | `partitioned`, or else empty |
 * | `inbox <table>` | Empty. It exists if the table has the inbox's `event_id` and `replay_id` columns. |
 * | `counter <table>` | The name of a MySQL table's `AUTO_INCREMENT` column |
 * | `primary key <table>`, `index <table>.<name>` | See `describeKey`. |
 * | `visibility <table>.<name>` | Whether a MySQL index is `visible`, `invisible` or `invisible but used` |
 * | `primary key name <table>` | The name of the constraint |
 * | `trigger <table>.<name>` | On PostgreSQL, the statement that creates it. On MySQL, its event and a hash of its body. |
 * | `firing <table>.<name>` | Whether a PostgreSQL trigger is `enabled` or `disabled` |
 * | `body <routine>` | See `hashCode`. It's missing if the user can't read the routine. |
 * | `security <routine>` | `DEFINER` or `INVOKER` |
 * | `search path <routine>` | `outbox` if it starts with the schema, `inherited` if it isn't set, or else the setting |
 * | `cache <sequence>` | The number of values that a session reserves |
 * | `persistence <TABLE or SEQUENCE> <name>` | `logged` or `unlogged` |
 * | `row security <table>` | `enabled` or `disabled` |
 *
 * On PostgreSQL, a routine's name includes its parameter types so that users can add overloads. On MySQL, it starts
 * with `FUNCTION` or `PROCEDURE`.
 */
export type Definitions = ReadonlyMap<string, string>

/** An entry whose installed value differs from this release. */
export interface ChangedDefinition {
  readonly attribute:
    | 'trigger'
    | 'firing'
    | 'body'
    | 'security'
    | 'search path'
    | 'cache'
    | 'persistence'
    | 'row security'
    | 'visibility'
  readonly object: string
  readonly expected: string
  readonly actual: string
}

/** A primary key or unique index that doesn't reject the same rows as in this release. */
export interface ChangedKey extends IndexDefinition {
  readonly isPrimary: boolean
  readonly expected: string
  /** Undefined if the table has no primary key. */
  readonly actual: string | undefined
  readonly isPartitioned: boolean
}

/** How an operator restores a definition. */
export interface Fix {
  readonly statements: readonly string[]
  /** What to do first, if the statements aren't safe while the outbox is in use. */
  readonly precaution?: string | undefined
  /** Set if the migration must run after any statements, for example to recreate an object that they drop. */
  readonly needsMigration?: boolean | undefined
}

/** Splits a key of `Definitions`. */
export function parseDefinitionKey(key: string): { readonly attribute: string; readonly object: string } {
  const [, attribute = '', object = ''] =
    /^(primary key name|primary key|search path|row security|\w+) (.*)$/s.exec(key) ?? []
  return { attribute, object }
}

/** Returns whether a table is an inbox. An unrelated table can have the same name. */
export const isInboxTable = (table: string, installed: Definitions): boolean =>
  table.startsWith('inbox') && installed.has(`inbox ${table}`)

/** Returns a routine's name without its kind or parameter types. */
export const toRoutineName = (routine: string): string => routine.replaceAll(/^(FUNCTION|PROCEDURE) |\(.*/g, '')

export interface Key {
  readonly isUnique: boolean
  readonly columns: readonly string[]
  /** Any clauses that affect which rows conflict, or when. */
  readonly clauses?: string
}

/** Describes which rows a key rejects, as in `UNIQUE (a, b)`. The order of its columns doesn't affect that. */
export function describeKey({ isUnique, columns, clauses = '' }: Key): string {
  return `${isUnique ? 'UNIQUE' : 'INDEX'} (${columns.toSorted().join(', ')}) ${clauses}`.trim()
}

/**
 * Hashes a routine's body without its comments and whitespace, which differ between releases and migration tools.
 * Strings get the same treatment because MySQL unescapes their quotes, so we can't tell where they end.
 */
export function hashCode(body: string): string {
  const code = body.replaceAll(/--[^\r\n]*|\/\*(?!!).*?\*\/|\s+/gs, '').replace(/;+$/, '')
  return createHash('sha256').update(code).digest('hex').slice(0, 16)
}
