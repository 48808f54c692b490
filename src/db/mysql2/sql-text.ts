import { QUOTED_OR_COMMENT, tokenizeMysql } from '../shared/mysql-tokens.js'

const PARAMETER = new RegExp(`${QUOTED_OR_COMMENT.source}|:(?<name>\\w+)`, 'g')

/** Splits a statement at its named parameters. `pieces` and `names` alternate, as in a template literal. */
export function parseSqlText(sql: string): { readonly pieces: readonly string[]; readonly names: readonly string[] } {
  const pieces: string[] = []
  const names: string[] = []
  let pieceStart = 0

  for (const match of sql.matchAll(PARAMETER)) {
    const name = match.groups?.['name']
    if (name === undefined) {
      continue
    }

    pieces.push(sql.slice(pieceStart, match.index))
    names.push(name)
    pieceStart = match.index + match[0].length
  }

  return { pieces: [...pieces, sql.slice(pieceStart)], names }
}

export function endsWithSemicolon(sql: string): boolean {
  return tokenizeMysql(sql).at(-1) === ';'
}

/** Returns a literal that means the same with and without NO_BACKSLASH_ESCAPES. */
export const toMysqlStringLiteral = (text: string): string =>
  /[\\\0]/.test(text) ? `_utf8mb4 x'${Buffer.from(text).toString('hex')}'` : `'${text.replaceAll("'", "''")}'`
