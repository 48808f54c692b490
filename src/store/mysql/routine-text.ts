// MySQL can't replace a routine atomically, and an earlier release may call it at any time. The sources in `functions/`
// therefore use plain names, but each routine is installed under a versioned name that changes whenever its code does.

/** Maps the plain name of each routine to its installed name. */
export type RoutineNames = Readonly<Record<string, string>>

/** Matches a comment, a string, a quoted name, a word, white space or any other character. */
const token = /--[^\n]*|'(?:[^'\\]|\\[^])*'|`[^`]*`|\w+|\s+|[^]/g

const tokenize = (sql: string): readonly string[] => sql.match(token) ?? []
const isCode = (text: string): boolean => text.trim() !== '' && !text.startsWith('--')

/** Returns a statement's tokens, excluding comments and whitespace. */
export const listCodeTokens = (sql: string): readonly string[] => tokenize(sql).filter(isCode)

/** Splits a file at the lines that hold only `//`. Each part keeps its comments. */
export const splitAtDelimiters = (sql: string): readonly string[] => sql.split(/^\/\/$/m)

/**
 * Splits a file into statements. Strips comments because the Data API can misinterpret quotes inside them.
 *
 * Stored checksums depend on the exact output (see `computeFileChecksum`).
 */
export function splitStatements(sql: string): readonly string[] {
  const stripComments = (part: string): string =>
    tokenize(part)
      .filter((text) => !text.startsWith('--'))
      .join('')
  return splitAtDelimiters(sql)
    .map((part) => stripComments(part).trim())
    .filter((statement) => statement !== '')
}

/**
 * Renames the routines that the SQL creates, grants or calls. Columns, comments and strings are unchanged, except for
 * strings that start with `CALL`, which are prepared statements.
 */
export function renameRoutines(sql: string, rename: (name: string) => string | undefined): string {
  const tokens = tokenize(sql)
  const code = tokens.filter(isCode)
  const canBeRoutineName = (index: number): boolean => {
    if (code[index - 1] !== '.') {
      return code[index + 1] === '('
    }
    return code[index - 2] === 'outbox' && (code[index + 1] === '(' || isRoutineKeyword(code[index - 3]))
  }

  let index = 0
  return tokens
    .map((text) => (isCode(text) && canBeRoutineName(index++) ? (rename(text) ?? text) : text))
    .map((text) => (text.startsWith("'CALL ") ? text.replace(/(?<=^'CALL )\w+/, (name) => rename(name) ?? name) : text))
    .join('')
}

export const withInstalledNames = (sql: string, names: RoutineNames): string =>
  renameRoutines(sql, (name) => (Object.hasOwn(names, name) ? names[name] : undefined))

export const isRoutineKeyword = (word: string | undefined): boolean => word === 'FUNCTION' || word === 'PROCEDURE'

const UNICODE = 'CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin'

/**
 * Adds an explicit character set to parameters and return types, which would otherwise inherit it from the service's
 * database.
 */
export function withUnicodeParameters(createRoutine: string): string {
  const tokens = tokenizeHeader(createRoutine)
  const body = createRoutine.slice(tokens.join('').length)

  for (const [index, text] of tokens.entries()) {
    if (!['CHAR', 'VARCHAR', 'TEXT', 'MEDIUMTEXT', 'LONGTEXT'].includes(text)) {
      continue
    }

    const endOfType = text.endsWith('CHAR') ? tokens.indexOf(')', index) : index
    const next = tokens.slice(endOfType + 1).find(isCode)
    if (next !== 'CHARACTER' && next !== 'COLLATE') {
      tokens[endOfType] = `${tokens[endOfType]} ${UNICODE}`
    }
  }

  return tokens.join('') + body
}

function tokenizeHeader(createRoutine: string): string[] {
  const tokens: string[] = []
  for (const [text] of createRoutine.matchAll(token)) {
    if (['DATA', 'BEGIN', 'RETURN'].includes(text)) {
      break
    }
    tokens.push(text)
  }
  return tokens
}
