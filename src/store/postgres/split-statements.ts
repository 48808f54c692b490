/** Matches a whole comment, string, quoted name or dollar-quoted body, or else a semicolon or a run of other text. */
const piece = /--[^\n]*|\/\*[^]*?\*\/|'(?:[^']|'')*'|"(?:[^"]|"")*"|(\$\w*\$)[^]*?\1|;|[^;'"$/-]+|[^]/g

/**
 * Splits SQL into statements without semicolons because the Data API only runs one at a time.
 *
 * Strips comments outside dollar-quoted bodies because the Data API can misinterpret quotes and semicolons inside them.
 * Nested comments and escaped quotes in E'...' strings aren't supported.
 *
 * Stored checksums depend on the exact output (see `computeFileChecksum`).
 */
export function splitStatements(sql: string): readonly string[] {
  const statements: string[] = []
  let text = ''
  for (const [part] of `${sql}\n;`.matchAll(piece)) {
    if (part !== ';') {
      text += /^(--|\/\*)/.test(part) ? ' ' : part
      continue
    }
    if (text.trim() !== '') {
      statements.push(text.trim())
    }
    text = ''
  }
  return statements
}
