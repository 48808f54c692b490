// The Data API does not say what kind of statement it has run, so these functions guess that from the text.
import { postgresTokens } from '../shared/postgres-tokens.js'

/** Matches the first word, unless something precedes it that PostgreSQL and MySQL read differently. */
const FIRST_WORD = /^(?:[\s(]|--.*\r?\n|#.*\r?\n|\/\*(?!!)(?:(?!\/\*|\*\/)[^])*\*\/)*([a-z]+)/i

/** Matches an outline whose main statement changes rows, after a `WITH` clause if it has one. */
const CHANGE =
  /^(with .*? as (not )?(materialized )?\( \) (search .*? set \S+ )?(cycle .*? using \S+ )?)?(insert|update|delete|merge)( |$)/i

/**
 * Says whether the rows that a statement has returned are rows that it has changed. Only PostgreSQL has such statements. The
 * guess matters only if there are rows, so it can never hide a count that the service has reported.
 */
export async function returnsChangedRows(sql: string, isMysql: () => Promise<boolean>): Promise<boolean> {
  if (!/returning/i.test(sql)) return false
  if (CHANGE.test(FIRST_WORD.exec(sql)?.[1] ?? '')) return true
  return CHANGE.test(outlineOf(sql)) && !(await isMysql())
}

/** Returns PostgreSQL's tokens outside of parentheses, with one space between them and none within. */
function outlineOf(sql: string): string {
  let depth = 0
  const isOutermost = (text: string): boolean => (text === '(' ? depth++ : text === ')' ? --depth : depth) === 0
  return postgresTokens(sql)
    .flatMap(({ text }) => (isOutermost(text) ? [text.replaceAll(/\s/g, '_')] : []))
    .join(' ')
}

/**
 * Says whether a statement outside a transaction may commit before it ends, as a procedure or a concurrent index build does.
 * In doubt the answer is yes, which only leaves a retry to the caller.
 */
export function mayCommitInParts(sql: string): boolean {
  const word = FIRST_WORD.exec(sql)?.[1]
  return word === undefined || /^(call|do|execute)$/i.test(word) || /\bconcurrently\b/i.test(sql)
}
