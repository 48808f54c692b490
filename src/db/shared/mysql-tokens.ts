/** Two dashes start a comment only if no visible character follows them. `quantity--2` is a subtraction. */
const COMMENT = /--(?![!-~\u0080-\uffff])[^\n]*|#[^\n]*|\/\*[^]*?\*\//
/** Repeats a group per escape instead of per character, which would overflow the stack on a very long string. */
const QUOTED = /'[^'\\]*(?:(?:\\[^]|'')[^'\\]*)*'|"[^"\\]*(?:(?:\\[^]|"")[^"\\]*)*"|`[^`]*`/

/** Matches strings, quoted names and comments, where colons and semicolons have no special meaning. */
export const QUOTED_OR_COMMENT = new RegExp(`${QUOTED.source}|(?<comment>${COMMENT.source})`)
const TOKEN = new RegExp(`${QUOTED_OR_COMMENT.source}|\\w+|\\S`, 'g')

/** Returns the tokens of a statement, without its comments and whitespace. A comment that MySQL executes is one token. */
export function tokenizeMysql(sql: string): string[] {
  return [...sql.matchAll(TOKEN)]
    .filter((match) => match.groups?.['comment'] === undefined || match[0].startsWith('/*!'))
    .map(([text]) => text)
}
