/**
 * Matches one token in a simplified PostgreSQL grammar. It covers everything that can contain a colon (standard and
 * escape strings, quoted names, comments, dollar quotes and casts). Identifiers are matched whole so that a `$` or `e`
 * inside one doesn't start a string.
 */
const TOKEN =
  /(?<skip>[eE]'(?:[^'\\]|\\[^]|'')*'|'[^']*'|(?:"[^"]*")+|::|[A-Za-z_\u0080-\uffff][\w$\u0080-\uffff]*)|(?<comment>--[^\n\r]*|\/\*)|(?<space>\s+)|(?<dollar>\$(?:[A-Za-z_\u0080-\uffff][\w\u0080-\uffff]*)?\$)|:(?<name>[A-Za-z_]\w*|\d+)|(?<stray>\$\d+)|[^]/gy

export interface Token {
  /** For a dollar-quoted string, this is only the opening delimiter. */
  readonly text: string
  readonly start: number
  /** The position after the token, or after the closing delimiter of a dollar-quoted string. */
  readonly end: number
  /** The name, if the token has the form of a parameter. */
  readonly name: string | undefined
  /** Whether the token is a positional placeholder, such as `$1`. */
  readonly isPlaceholder: boolean
}

/** Returns the tokens of a statement, without its comments and whitespace. */
export function tokenizePostgres(sql: string): Token[] {
  const tokens: Token[] = []
  TOKEN.lastIndex = 0

  for (let match = TOKEN.exec(sql); match !== null; match = TOKEN.exec(sql)) {
    const { comment, space, dollar, name, stray } = match.groups ?? {}
    if (comment === '/*') {
      TOKEN.lastIndex = skipComment(sql, TOKEN.lastIndex)
    }
    if (dollar !== undefined) {
      TOKEN.lastIndex = skipPast(sql, dollar, TOKEN.lastIndex)
    }
    if (comment === undefined && space === undefined) {
      tokens.push({
        text: match[0],
        start: match.index,
        end: TOKEN.lastIndex,
        name,
        isPlaceholder: stray !== undefined,
      })
    }
  }

  return tokens
}

function skipPast(sql: string, delimiter: string, from: number): number {
  const index = sql.indexOf(delimiter, from)
  return index === -1 ? sql.length : index + delimiter.length
}

/** Comments nest in PostgreSQL. */
function skipComment(sql: string, from: number): number {
  const marks = /\/\*|\*\//g
  marks.lastIndex = from
  for (let depth = 1, mark = marks.exec(sql); mark !== null; mark = marks.exec(sql)) {
    depth += mark[0] === '/*' ? 1 : -1
    if (depth === 0) {
      return marks.lastIndex
    }
  }
  return sql.length
}
