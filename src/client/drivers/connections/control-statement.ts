// Recognizes the transaction control statements that a database library sends to its driver.
import { toFields } from '../../../platform/value-types.js'

const COMMENT = /\/\*.*?(?:\*\/|$)|(?:--|#)[^\n]*/gs
/** `END` commits on PostgreSQL, but MySQL's `XA END` also precedes a rollback. */
const CONTROL_KEYWORD = /^(?:xa\s+(?!end))?(begin|start|commit|end|rollback|abort|savepoint|release)\b/
const SAVEPOINT_NAME = /^(?:savepoint|rollback\s+(?:\w+\s+)?to(?:\s+savepoint)?)[\s`"]+([^\s`";]+)/
const CHAIN = /^\w+\s+(?:\w+\s+)?and\s+chain\b/
const SYNONYMS: Readonly<Record<string, string>> = { start: 'begin', end: 'commit', abort: 'rollback' }

export interface ControlStatement {
  /** `begin`, `commit`, `rollback`, `savepoint` or `release`. Undefined for any other statement. */
  readonly keyword: string | undefined
  /** The savepoint that the statement sets or rolls back to. */
  readonly savepoint?: string | undefined
  /** Whether the statement is a `BEGIN`, or a commit or rollback with `AND CHAIN`. */
  readonly startsTransaction?: boolean
}

/** Parses SQL text, or the query object of pg, mysql2 or Kysely. */
export function parseControl(statement: unknown): ControlStatement {
  const { text = statement, sql = text } = toFields(statement)
  const code = typeof sql === 'string' ? sql.replace(COMMENT, ' ').trim().toLowerCase() : ''
  const word = CONTROL_KEYWORD.exec(code)?.[1]
  const keyword = word && (SYNONYMS[word] ?? word)
  const startsTransaction = keyword === 'begin' || (keyword !== undefined && CHAIN.test(code))
  return { keyword, savepoint: SAVEPOINT_NAME.exec(code)?.[1], startsTransaction }
}

/** Returns `rollback`, `commit` or `release` if the statement ends a transaction or a savepoint. */
export function findEndingKeyword(statement: unknown): string | undefined {
  const { keyword } = parseControl(statement)
  return keyword === 'begin' || keyword === 'savepoint' ? undefined : keyword
}
